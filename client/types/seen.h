// What a client has seen: the largest token of all its replies and acknowledged writes.
#pragma once

#include <mutex>

#include "quorate/token.h"

namespace quorate::internal {

// Indexes of both count in one history. What is not known (0) contradicts nothing.
bool SameHistory(const Token& a, const Token& b);

// The one of two tokens of one history that includes the other, with what either knows of it.
Token Later(const Token& a, const Token& b);

// Thread-safe. Every call reads it once as it starts, every reply raises it.
class Seen {
 public:
  Token Get() const;
  // For an inherited client, whose token no longer changes and whose mutex may be locked forever.
  Token GetAfterFork() const { return token_; }
  // By a reply. One of another history leaves what was seen: the cluster was restored from a
  // backup, and the reads that include the old token say so. Returns what has been seen now.
  Token Raise(const Token& token);
  // By the caller, who may want another history.
  void Include(const Token& token);
  // True from Include() until a reply shows that the cluster has the caller's token.
  bool HasUnconfirmedToken() const;
  // True if a reply has come from a later incarnation than that of `position`.
  bool IsSuperseded(const Token& position) const;
  // Moves on to `restored`. Returns false if the client has already left the incarnation of `old`.
  bool Replace(const Token& old, const Token& restored);
  void Forget();

 private:
  mutable std::mutex mutex_;
  Token token_;
  Token foreign_;  // the latest reply from another incarnation
  Token left_;     // of the incarnation before the last restore
  bool unconfirmed_ = false;
};

}  // namespace quorate::internal
