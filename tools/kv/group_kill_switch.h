// Kills a process group if this process dies, even by SIGKILL.
#pragma once

#include <sys/types.h>

#include <array>

namespace quorate::tools {

// The kernel closes the descriptors of a dead process. When it closes one end of a pipe, it signals
// the owner of the other end (F_SETOWN in fcntl(2)). This class makes the group that owner, and
// SIGKILL that signal. It has no effect while the group does not exist.
class GroupKillSwitch {
 public:
  // `leader` is the process whose ID the group has or will have. It is -1 after a failed fork.
  explicit GroupKillSwitch(pid_t leader);
  // Leaves the group running.
  ~GroupKillSwitch();
  GroupKillSwitch(const GroupKillSwitch&) = delete;
  GroupKillSwitch& operator=(const GroupKillSwitch&) = delete;

 private:
  std::array<int, 2> pipe_{-1, -1};
};

}  // namespace quorate::tools
