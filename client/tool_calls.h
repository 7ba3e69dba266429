// Two forms of transaction that only Quorate's own programs send. They are not part of the public
// API.
#pragma once

#include <utility>
#include <vector>

#include "quorate/client.h"

namespace quorate {

// The input of `quorate txn` or /v1/txn.
struct ParsedTransaction : RangeTransaction {
  // The input has --range or ?range, or a del or a get with an option, even one without effect.
  // With an idempotency key, it then counts as a call of ExecuteRange(), and otherwise of
  // Execute().
  bool is_explicit_range = false;
};

namespace internal {

class ToolCalls {
 public:
  static Result<RangeTransactionReply> Execute(Client& client, const ParsedTransaction& transaction,
                                               const WriteOptions& o);

  template <typename Done>
  static void AsyncExecute(Client& client, const ParsedTransaction& transaction,
                           const WriteOptions& o, Done&& done) {
    client.Initiate<RangeTransactionReply>(MakeExecute(transaction, o), std::forward<Done>(done));
  }

  // Writes all `puts` at one index, without reading the records that they replace. A put may have a
  // TTL, but no other option. Older clusters accept at most 128 puts and 1 MiB.
  template <typename Done>
  static void AsyncPutBlindly(Client& client, const std::vector<Change>& puts,
                              const WriteOptions& o, Done&& done) {
    client.Initiate<WriteReply>(MakeBlindPuts(puts, o), std::forward<Done>(done));
  }

 private:
  static CallPtr MakeExecute(const ParsedTransaction& transaction, const WriteOptions& o);
  static CallPtr MakeBlindPuts(const std::vector<Change>& puts, const WriteOptions& o);
};

}  // namespace internal
}  // namespace quorate
