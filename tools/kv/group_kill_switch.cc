#include "tools/kv/group_kill_switch.h"

#include <fcntl.h>
#include <unistd.h>

#include <csignal>

namespace quorate::tools {

// Both ends are armed, because the kernel may close either one first.
GroupKillSwitch::GroupKillSwitch(pid_t leader) {
  if (leader <= 0 || ::pipe2(pipe_.data(), O_CLOEXEC) != 0) return;
  for (const int end : pipe_) {
    ::fcntl(end, F_SETOWN, -leader);
    ::fcntl(end, F_SETSIG, SIGKILL);
    ::fcntl(end, F_SETFL, O_ASYNC);
  }
}

GroupKillSwitch::~GroupKillSwitch() {
  if (pipe_[0] < 0) return;
  for (const int end : pipe_) ::fcntl(end, F_SETFL, 0);
  for (const int end : pipe_) ::close(end);
}

}  // namespace quorate::tools
