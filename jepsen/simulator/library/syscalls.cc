// syscall(), which could reach any of the kernel's calls.
#include <bit>
#include <string>

#include "jepsen/simulator/library/shared_calls.h"
#include "jepsen/simulator/library/turn.h"
#include "jepsen/simulator/library/wrap.h"

namespace quorate::whole {

extern "C" {

long DispatchSyscall(long number, long first, long second, long third, long fourth) {
  switch (number) {
    case SYS_futex:
      return Futex(std::bit_cast<int*>(first), static_cast<int>(second), static_cast<int>(third),
                   std::bit_cast<timespec*>(fourth));
    case SYS_getrandom:
      return GetRandom(std::bit_cast<unsigned char*>(first), static_cast<std::size_t>(second));
    case SYS_nanosleep:
      return NanoSleep(std::bit_cast<timespec*>(first), std::bit_cast<timespec*>(second));
    case SYS_timerfd_settime:
      return SetTimer(static_cast<int>(first), static_cast<int>(second),
                      std::bit_cast<itimerspec*>(third), std::bit_cast<itimerspec*>(fourth));
    case SYS_getdents64:
    case SYS_gettid:
    case SYS_ioprio_set:
      return SetErrno(Syscall(number, first, second, third));
    case SYS_open:
    case SYS_access:
      // The allocator of Python 3.13 looks for the overcommit policy and NUMA nodes in this way.
      if (IsHiddenFile(std::bit_cast<const char*>(first))) return SetErrno(-ENOENT);
      [[fallthrough]];
    default:
      Abandon("system call " + std::to_string(number) + " is not simulated");
  }
}

}  // extern "C"

QUORATE_REPLACE(syscall, DispatchSyscall);

}  // namespace quorate::whole
