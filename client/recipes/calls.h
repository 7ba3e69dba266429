// Helpers for recipes that build calls.
#pragma once

#include <chrono>
#include <memory>
#include <random>
#include <string>
#include <string_view>

#include "client/call/call.h"
#include "client/proto/limits.h"
#include "quorate/async_lease_calls.h"

namespace quorate::internal {

// The functions that build calls are protected in the public API.
struct Calls : AsyncLeaseCalls {
  using AsyncCalls::core_;
  using AsyncCalls::MakeCompareAndSet;
  using AsyncCalls::MakeDeleteRange;
  using AsyncCalls::MakeExecute;
  using AsyncCalls::MakeForEach;
  using AsyncCalls::MakeGet;
  using AsyncCalls::MakeMultiGet;
  using AsyncCalls::MakeNextChanges;
  using AsyncCalls::MakeOpenSession;
  using AsyncCalls::MakeScan;
  using AsyncCalls::MakeScanAll;
  using AsyncCalls::MakeScanNext;
  using AsyncHistoryCalls::MakeRangeTransaction;
  using AsyncHistoryCalls::MakeReadHistory;
  using AsyncLeaseCalls::MakeKeepLease;
};

inline const std::shared_ptr<Core>& CoreOf(const AsyncCalls& client) {
  return client.*&Calls::core_;
}

// A delay counts towards a call's timeout, so a delayed call gets a timeout of its own.
inline CallPtr Delayed(CallPtr call, std::chrono::milliseconds delay) {
  constexpr std::chrono::milliseconds kTimeAfterDelay{2000};
  if (delay.count() <= 0) return call;
  call->delay = delay;
  call->timeout = delay + kTimeAfterDelay;
  return call;
}

inline std::chrono::milliseconds TimeUntil(TimePoint deadline) {
  return std::chrono::ceil<std::chrono::milliseconds>(deadline - Clock::now());
}

// The timeout of a call that must end by `deadline`. Zero would mean the default, and a negative
// timeout has passed.
inline std::chrono::milliseconds TimeoutUntil(TimePoint deadline) {
  const std::chrono::milliseconds left = TimeUntil(deadline);
  return left.count() > 0 ? left : std::chrono::milliseconds(-1);
}

// For the jitter of a recipe's backoff.
inline std::minstd_rand& ThreadRandom() {
  thread_local std::minstd_rand random(std::random_device{}());
  return random;
}

// Returns the smallest valid key that is greater than `key`.
inline std::string KeyAfter(std::string_view key) {
  return key.size() < wire::kMaxKeyBytes ? std::string(key) + '\0' : Range::Prefix(key).last;
}

// The caller or the client has ended the operation.
inline bool IsStopRequest(const Error& error) {
  return error.code == ErrorCode::kCancelled || error.code == ErrorCode::kClosed;
}

}  // namespace quorate::internal
