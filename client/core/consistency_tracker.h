// The client's part of read consistency: read-your-writes, monotonic reads and age bounds.
#pragma once

#include <cstdint>

#include "client/call/call.h"
#include "client/common/validation.h"
#include "client/net/codec.h"
#include "client/types/anchors.h"
#include "client/types/errors.h"
#include "client/types/seen.h"

namespace quorate::internal {

Token TokenOf(const Certificate& certificate, std::uint64_t cluster_id);

// Rejects the answer to a read if it is older than the read's token or from another incarnation,
// even though the node reported success.
Validation<ErrorPtr> ValidateFreshness(const Call& call, const wire::Certificate& certificate);

// The reply to a multi-get of no keys. Its position is the earliest that the read could have had.
MultiGetReply ReplyWithoutKeys(const ReadProgress& read);

// Remembers the newest state that any reply has shown, and fills in the tokens and ages of replies.
// Used on the client's loop, except for seen(), which is thread-safe.
class ConsistencyTracker {
 public:
  Seen& seen() { return seen_; }

  // `session_guarantees` is the client's default, which the call may override.
  void OnReadStarted(Call& call, bool session_guarantees) const;

  void OnRead(const Call& call, ReadReply& reply, std::uint64_t cluster_id);
  void OnWatch(const Call& call, ChangePage& page);
  void OnWrite(const Call& call, WriteReply& reply, std::uint64_t cluster_id);
  void OnSessionOpened(const Certificate& certificate, std::uint64_t cluster_id);
  // `codec` holds the parsed reply.
  void OnWriteRefused(const Codec& codec, std::uint64_t cluster_id);

 private:
  Seen seen_;
  Anchors anchors_;
};

}  // namespace quorate::internal
