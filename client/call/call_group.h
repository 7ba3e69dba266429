// The calls that make up one operation, such as Transact(). They share a request ID and a span, and
// observers see only the whole operation.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "client/call/call_trace.h"
#include "client/call/request_id_generator.h"
#include "client/common/mutex.h"
#include "quorate/options.h"

namespace quorate::internal {

struct Call;

// Thread-safe, because a blocking caller may give up on a call that the loop runs later.
class CallGroup {
 public:
  // What the calls have left behind so far.
  struct Summary {
    std::uint64_t node = 0;  // these two are of the latest call
    std::optional<Certificate> certificate{};
    std::optional<CallTrace> trace{};
    std::chrono::microseconds took{0};
  };

  // `trace` is null if the operation is not traced.
  explicit CallGroup(std::unique_ptr<CallTrace> trace);

  // Gives the call the group's request ID and trace context.
  void OnCallStarted(Call& call, RequestIdGenerator& ids);
  void OnCallEnded(const Call& call, std::uint64_t node, const Certificate* certificate);
  // `key` is wire::ReplyHeader::failed_key.
  void OnTransactionReply(std::string_view key);
  // Adds an attempt that ended with `conflict`, although its call succeeded, to the span.
  void RecordConflict(const Error& conflict);

  // Empty until a call has started.
  std::string request_id() const;
  // The latest key at which a comparison failed. It is empty if no reply has named one.
  std::string failed_key() const;
  Summary Summarize() const;

 private:
  const std::chrono::steady_clock::time_point started_ = std::chrono::steady_clock::now();
  mutable Mutex mutex_;
  std::string request_id_ QUORATE_GUARDED_BY(mutex_);
  std::string failed_key_ QUORATE_GUARDED_BY(mutex_);
  Summary summary_ QUORATE_GUARDED_BY(mutex_);
};

}  // namespace quorate::internal
