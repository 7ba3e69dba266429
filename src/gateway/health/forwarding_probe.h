// Checks that the HTTP and etcd ports can get a write to the leader. Raft's own connections do not
// prove that: the leader may be at its connection limit.
#pragma once

#include <boost/asio/io_context.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "client/common/mutex.h"
#include "client/member_client.h"

namespace quorate::gateway {

// For the event loop's thread, except for failure().
class ForwardingProbe {
 public:
  struct Deps {
    boost::asio::io_context& loop;
    MemberOptions client_options;                          // of the ports
    std::function<std::uint64_t()> leader;                 // 0 if none is known
    std::function<std::string(std::uint64_t)> address_of;  // where the ports reach a member
    // Called when checks start to fail, and with an empty string when they succeed again.
    std::function<void(const std::string& failure)> on_change;
  };
  explicit ForwardingProbe(Deps deps);

  // Call it several times a second. It asks the leader for its status when a check is due.
  void Tick();
  // Why requests do not reach the leader, or an empty string. Thread-safe.
  std::string failure() const QUORATE_EXCLUDES(mutex_);

 private:
  using Clock = std::chrono::steady_clock;

  void OnStatus(const std::string& address, const Result<NodeStatus>& status);
  void SetFailure(std::string failure) QUORATE_EXCLUDES(mutex_);

  Deps deps_;
  std::unique_ptr<MemberClient> client_;  // a failure or a new leader replaces it
  // Expires with `client_`, whose handlers may run later.
  std::shared_ptr<const bool> current_;
  std::uint64_t leader_ = 0;
  Clock::time_point next_check_;  // the maximum while a check is running
  bool has_failed_ = false;       // the last check of `leader_`
  bool failure_reported_ = false;

  mutable Mutex mutex_;
  std::string failure_ QUORATE_GUARDED_BY(mutex_);
};

}  // namespace quorate::gateway
