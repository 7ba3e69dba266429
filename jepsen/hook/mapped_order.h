// The memory through which the harness controls a fault.
#pragma once

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdlib>

#include "jepsen/simulator/library/wrap.h"

namespace quorate::hook {

// Maps the file that an environment variable names. Returns null if there is none.
template <typename Order>
Order* MapOrder(const char* variable) noexcept {
  const char* const path = std::getenv(variable);  // NOLINT(concurrency-mt-unsafe)
  const int file = path == nullptr ? -1 : QUORATE_REAL(open)(path, O_RDWR | O_CLOEXEC);
  if (file < 0) return nullptr;
  void* const mapped = ::mmap(nullptr, sizeof(Order), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  ::close(file);
  return mapped == MAP_FAILED ? nullptr : static_cast<Order*>(mapped);
}

}  // namespace quorate::hook
