// Kills a process and the group that it leads if this process dies, even by SIGKILL.
#pragma once

#include <sys/types.h>

#include <vector>

namespace quorate::tools {

// The kernel closes the descriptors of a dead process. When it closes one end of a pipe, it signals
// the owner of the other end (F_SETOWN in fcntl(2)). This class makes the target that owner, and
// SIGKILL that signal. Unlike PR_SET_PDEATHSIG, this survives a change of the target's user.
class KillSwitch {
 public:
  // `process` may create its group later, or never.
  explicit KillSwitch(pid_t process);
  // Leaves the processes running.
  ~KillSwitch();
  KillSwitch(const KillSwitch&) = delete;
  KillSwitch& operator=(const KillSwitch&) = delete;

 private:
  std::vector<int> ends_;
};

}  // namespace quorate::tools
