// The requests of one call that await their replies.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <forward_list>
#include <iterator>

#include "client/types/boot_clock.h"

namespace quorate::internal {

class Connection;
struct Call;
struct Node;

// An attempt is in its call's list exactly as long as a slot of `connection` points to it. A call
// has at most one attempt on each connection.
struct CallAttempt {
  Call* call = nullptr;
  Node* node = nullptr;
  Connection* connection = nullptr;
  std::chrono::steady_clock::time_point sent_at{};
  BootTime sent_at_boot_time{};
  std::uint64_t frame_id = 0;    // the request id in the frame header
  std::uint64_t stream_end = 0;  // the connection's stream offset at which the frame ends
  std::uint32_t explained = 0;   // its number in the call's Explanation, from 1; 0: no open entry
};

// Only a read that races has several attempts, so the first one needs no allocation. An attempt
// keeps its address until it is removed.
class AttemptList {
 public:
  bool empty() const { return oldest_.call == nullptr && later_.empty(); }
  bool has_several() const {
    return !later_.empty() &&
           (oldest_.call != nullptr || std::next(later_.begin()) != later_.end());
  }

  // The list must not be empty.
  CallAttempt& latest() { return later_.empty() ? oldest_ : later_.front(); }
  const CallAttempt& latest() const { return later_.empty() ? oldest_ : later_.front(); }

  // Returns any matching attempt, or null.
  template <typename Predicate>
  const CallAttempt* Find(const Predicate& matches) const {
    if (oldest_.call != nullptr && matches(oldest_)) return &oldest_;
    const auto found = std::ranges::find_if(later_, matches);
    return found != later_.end() ? &*found : nullptr;
  }

  CallAttempt& Add(Call& call) {
    CallAttempt& attempt = empty() ? oldest_ : later_.emplace_front();
    attempt.call = &call;
    return attempt;
  }
  void Remove(const CallAttempt& attempt) {
    if (&attempt == &oldest_) {
      oldest_.call = nullptr;
    } else {
      later_.remove_if([&attempt](const CallAttempt& one) { return &one == &attempt; });
    }
  }

 private:
  CallAttempt oldest_;                    // unused while its `call` is null
  std::forward_list<CallAttempt> later_;  // the latest comes first; all follow a used `oldest_`
};

}  // namespace quorate::internal
