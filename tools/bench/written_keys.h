// Remembers the keys that a benchmark has written, so that it can remove them and no others.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <vector>

#include "client/common/mutex.h"
#include "quorate/client.h"
#include "tools/bench/workload.h"

namespace quorate::tools {

class WrittenKeys {
 public:
  explicit WrittenKeys(const Workload& workload);

  // These two may be called from any thread.
  void Add(const Workload::Operation& write);
  void AddKey(std::uint64_t number);

  // Deletes the keys, after the last write has ended. Stops at an error that persists.
  std::optional<Error> Remove(Client& client);

 private:
  const Workload& workload_;
  std::vector<std::atomic<std::uint64_t>> bits_;  // one for each number below Workload::keys()
  Mutex mutex_;
  std::vector<std::uint64_t> inserted_ QUORATE_GUARDED_BY(mutex_);  // the higher numbers
};

}  // namespace quorate::tools
