#include "tools/kv/kill_switch.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <csignal>

namespace quorate::tools {

// Both ends are armed, because the kernel may close either one first.
KillSwitch::KillSwitch(pid_t process) {
  for (const pid_t target : {process, -process}) {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) return;
    for (const int end : ends) {
      ::fcntl(end, F_SETOWN, target);
      ::fcntl(end, F_SETSIG, SIGKILL);
      ::fcntl(end, F_SETFL, O_ASYNC);
      ends_.push_back(end);
    }
  }
}

KillSwitch::~KillSwitch() {
  for (const int end : ends_) ::fcntl(end, F_SETFL, 0);
  for (const int end : ends_) ::close(end);
}

}  // namespace quorate::tools
