// Processes and signals. exec() needs no replacement, because the new program inherits the turn.
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>

#include "jepsen/simulator/library/open_files.h"
#include "jepsen/simulator/library/turn.h"
#include "jepsen/simulator/library/wrap.h"

namespace quorate::whole {

extern "C" {

pid_t Fork() {
  Thread& child = JoinedWorld().scheduler.AddProcess();
  Thread* const parent = Self();
  SetSelf(nullptr);  // The handlers of pthread_atfork() run in both processes at once.
  const pid_t pid = QUORATE_REAL(fork)();
  if (pid < 0) Abandon("the machine cannot start another process");
  if (pid == 0) {
    ForgetDescriptors();
    Become(child);
  } else {
    SetSelf(parent);
    child.process->pid = pid;
  }
  return pid;
}

int Spawn(pid_t* pid, const char* path, const posix_spawn_file_actions_t* actions,
          const posix_spawnattr_t* attributes, char* const* arguments, char* const* environment) {
  World& world = JoinedWorld();
  Thread& child = world.scheduler.AddProcess();
  Process& process = *child.process;
  world.spawned = &child;
  const int error =
      QUORATE_REAL(posix_spawn)(&process.pid, path, actions, attributes, arguments, environment);
  if (error != 0) {
    world.spawned = nullptr;
    world.Release(process);
    return error;
  }
  if (pid != nullptr) *pid = process.pid;
  SwitchTo(child);
  return 0;
}

long AwaitChild(pid_t pid, int* status, int flags) {
  Step();
  for (;;) {
    const long result = Syscall(SYS_wait4, pid, status, flags | WNOHANG);
    if (result != 0 || (flags & WNOHANG) != 0) return SetErrno(result);
    if (!AwaitChange(nullptr)) return SetErrno(-EINTR);
  }
}

long Kill(pid_t pid, int signal) {
  if (pid <= 0) Abandon("a signal to a process group is not simulated");
  World& world = JoinedWorld();
  Process* const target = world.scheduler.Find(pid);
  if (target == nullptr || signal == 0) return SetErrno(Syscall(SYS_kill, pid, 0));
  if (target == Self()->process)
    return SetErrno(Syscall(SYS_tgkill, pid, Self()->tid.load(), signal));
  if (signal == SIGKILL) {
    Syscall(SYS_kill, pid, signal);
    HasExited(pid, /*timeout_ms=*/-1);
    world.Release(*target);
  } else if (signal == SIGSTOP || signal == SIGCONT) {
    world.scheduler.SetPaused(*target, signal == SIGSTOP);
  } else {
    target->pending_signals |= std::uint64_t{1} << (signal - 1);
    world.scheduler.Wake(*target->threads.front());
  }
  return 0;
}

}  // extern "C"

QUORATE_REPLACE(fork, Fork);
QUORATE_REPLACE(vfork, Fork);
QUORATE_REPLACE(posix_spawn, Spawn);
QUORATE_REPLACE(waitpid, AwaitChild);
QUORATE_REPLACE(kill, Kill);

}  // namespace quorate::whole
