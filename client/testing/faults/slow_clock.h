// Delays the expiry of keys, leases and sessions. The cluster clock pauses while the cluster is
// frozen, so this class freezes it between the program's writes.
#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

#include "client/testing/faults/calls.h"
#include "quorate/client.h"

namespace quorate::testing::internal {

// Thread-safe.
class SlowClock {
 public:
  // `cluster` must bypass the relays, and outlive this object.
  explicit SlowClock(Client& cluster) : cluster_(cluster) {}
  ~SlowClock();
  SlowClock(const SlowClock&) = delete;
  SlowClock& operator=(const SlowClock&) = delete;

  void PauseFor(Clock::duration time);
  // Thaws the cluster, so that the program never sees the freeze.
  void BeforeWrite();
  // The write has been answered or dropped. Until then, the cluster stays thawed.
  void AfterWrite();

 private:
  void Run();
  void SetFrozen(bool frozen);

  Client& cluster_;
  std::mutex mutex_;
  std::condition_variable changed_;
  Clock::time_point pause_ends_;
  Clock::time_point last_write_;
  bool may_be_frozen_ = false;
  int open_writes_ = 0;
  bool stopped_ = false;
  std::thread thread_;  // starts with the first pause
};

}  // namespace quorate::testing::internal
