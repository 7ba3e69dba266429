// What one user has open on all threads of a port.
#pragma once

#include <atomic>
#include <cstddef>

namespace quorate::gateway {

struct UserUsage {
  std::atomic<std::size_t> event_streams = 0;
  std::atomic<std::size_t> long_scans = 0;
};

}  // namespace quorate::gateway
