// The asynchronous calls for leases. client.h describes the calls, and async_calls.h the rules for
// their completion tokens.
#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>
#include <utility>

#include "quorate/async_history_calls.h"
#include "quorate/lease.h"
#include "quorate/string_arg.h"

namespace quorate {

class AsyncLeaseCalls : public AsyncHistoryCalls {
 public:
  template <typename CompletionToken>
  auto AsyncGrantLease(std::chrono::milliseconds ttl, const WriteOptions& o,
                       CompletionToken&& token) {
    return Initiate<LeaseReply>(MakeGrantLease(ttl, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncRenewLease(std::uint64_t id, const WriteOptions& o, CompletionToken&& token) {
    return Initiate<LeaseReply>(MakeKeepLease(id, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncRevokeLease(std::uint64_t id, const WriteOptions& o, CompletionToken&& token) {
    return Initiate<LeaseReply>(MakeRevokeLease(id, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  [[nodiscard]] auto AsyncKeepLeaseAlive(std::uint64_t id, const LeaseKeeperOptions& o,
                                         CompletionToken&& token) {
    return Initiate<LeaseKeeper>(MakeLeaseKeeper(id, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncReadLease(std::uint64_t id, const ReadOptions& o, CompletionToken&& token) {
    return Initiate<LeaseDetails>(MakeReadLease(id, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncListLeaseKeys(std::uint64_t id, StringViewArg after, const ReadOptions& o,
                          CompletionToken&& token) {
    return Initiate<LeaseDetails>(MakeListLeaseKeys(id, after, o),
                                  std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncListLeases(std::uint64_t after, const ReadOptions& o, CompletionToken&& token) {
    return Initiate<LeasePage>(MakeListLeases(after, o), std::forward<CompletionToken>(token));
  }

  // The same calls with default options.

  template <typename CompletionToken>
  auto AsyncGrantLease(std::chrono::milliseconds ttl, CompletionToken&& token) {
    return AsyncGrantLease(ttl, WriteOptions(), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncRenewLease(std::uint64_t id, CompletionToken&& token) {
    return AsyncRenewLease(id, WriteOptions(), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncRevokeLease(std::uint64_t id, CompletionToken&& token) {
    return AsyncRevokeLease(id, WriteOptions(), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  [[nodiscard]] auto AsyncKeepLeaseAlive(std::uint64_t id, CompletionToken&& token) {
    return AsyncKeepLeaseAlive(id, LeaseKeeperOptions(), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncReadLease(std::uint64_t id, CompletionToken&& token) {
    return AsyncReadLease(id, ReadOptions(), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncListLeaseKeys(std::uint64_t id, StringViewArg after, CompletionToken&& token) {
    return AsyncListLeaseKeys(id, after, ReadOptions(), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncListLeases(std::uint64_t after, CompletionToken&& token) {
    return AsyncListLeases(after, ReadOptions(), std::forward<CompletionToken>(token));
  }

 protected:
  using AsyncHistoryCalls::AsyncHistoryCalls;
  ~AsyncLeaseCalls() = default;

  static internal::CallPtr MakeGrantLease(std::chrono::milliseconds ttl, const WriteOptions& o);
  static internal::CallPtr MakeKeepLease(std::uint64_t id, const WriteOptions& o);
  static internal::CallPtr MakeRevokeLease(std::uint64_t id, const WriteOptions& o);
  static internal::CallPtr MakeReadLease(std::uint64_t id, const ReadOptions& o);
  static internal::CallPtr MakeListLeaseKeys(std::uint64_t id, std::string_view after,
                                             const ReadOptions& o);
  static internal::CallPtr MakeListLeases(std::uint64_t after, const ReadOptions& o);
  internal::ComposedOperationPtr<LeaseKeeper> MakeLeaseKeeper(std::uint64_t id,
                                                              const LeaseKeeperOptions& o) const;
};

}  // namespace quorate
