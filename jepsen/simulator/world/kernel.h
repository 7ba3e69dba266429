// System calls that reach the real kernel, although the library replaces the C library's functions.
#pragma once

#include <sys/syscall.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <type_traits>

namespace quorate::whole {

long RawSyscall(long number, const std::array<long, 6>& words);

template <typename Value>
long ToWord(Value value) {
  if constexpr (std::is_pointer_v<Value> || std::is_null_pointer_v<Value>) {
    return reinterpret_cast<long>(value);
  } else {
    return static_cast<long>(value);
  }
}

// Returns a negative error number on failure, and leaves errno unchanged.
template <typename... Arguments>
long Syscall(long number, Arguments... arguments) {
  return RawSyscall(number, {ToWord(arguments)...});
}

// Returns the events of poll() that a real descriptor has within `timeout_ms`.
unsigned KernelEvents(int fd, unsigned events, int timeout_ms = 0);
// Returns a descriptor that becomes readable when the process exits, or a negative error number.
int OpenProcess(int pid);
// True once all threads of the process have exited. A negative timeout has no limit.
bool HasExited(int pid, int timeout_ms = 0);

// Lets one thread of any process pass for each Open(). It must be in shared memory.
class Gate {
 public:
  void Open();
  void Pass();

 private:
  std::atomic<int> open_{0};
};

}  // namespace quorate::whole
