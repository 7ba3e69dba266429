#include "jepsen/simulator/world/kernel.h"

#include <linux/futex.h>
#include <poll.h>

#include <cerrno>

namespace quorate::whole {

long RawSyscall(long number, const std::array<long, 6>& words) {
  asm volatile("mov %4, %%r10; mov %5, %%r8; mov %6, %%r9; syscall"
               : "+a"(number)
               : "D"(words[0]), "S"(words[1]), "d"(words[2]), "rm"(words[3]), "rm"(words[4]),
                 "rm"(words[5])
               : "rcx", "r8", "r9", "r10", "r11", "memory");
  return number;
}

unsigned KernelEvents(int fd, unsigned events, int timeout_ms) {
  pollfd one{fd, static_cast<short>(events), 0};
  while (Syscall(SYS_poll, &one, 1, timeout_ms) == -EINTR) {
  }
  return static_cast<unsigned short>(one.revents);
}

int OpenProcess(int pid) {
  constexpr long kPidfdOpen = 434;  // Older kernel headers have no name for it.
  return static_cast<int>(Syscall(kPidfdOpen, pid));
}

bool HasExited(int pid, int timeout_ms) {
  const int handle = OpenProcess(pid);
  if (handle < 0) return true;
  const bool exited = KernelEvents(handle, POLLIN, timeout_ms) != 0;
  Syscall(SYS_close, handle);
  return exited;
}

void Gate::Open() {
  open_ = 1;
  Syscall(SYS_futex, &open_, FUTEX_WAKE, 1);
}

void Gate::Pass() {
  while (open_.exchange(0) == 0) Syscall(SYS_futex, &open_, FUTEX_WAIT, 0);
}

}  // namespace quorate::whole
