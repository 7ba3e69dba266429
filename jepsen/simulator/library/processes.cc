// Processes and signals. exec() needs no replacement, because the new program inherits the turn.
#include <spawn.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <string_view>
#include <vector>

#include "jepsen/simulator/library/open_files.h"
#include "jepsen/simulator/library/turn.h"
#include "jepsen/simulator/library/wrap.h"

namespace quorate::whole {
namespace {

// A program with an environment of its own must join the simulation too.
std::vector<char*> WithSimulationVariables(char* const* environment) {
  const auto name_of = [](std::string_view entry) { return entry.substr(0, entry.find('=')); };
  std::vector<char*> entries;
  while (environment != nullptr && *environment != nullptr) entries.push_back(*environment++);
  for (char** own = environ; *own != nullptr; ++own) {
    const std::string_view name = name_of(*own);
    const bool needed = name == "LD_PRELOAD" || name == kRootVariable;
    if (needed && std::ranges::count(entries, name, name_of) == 0) entries.push_back(*own);
  }
  entries.push_back(nullptr);
  return entries;
}

long SignalProcess(pid_t pid, int signal) {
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

long SignalGroup(pid_t group, int signal) {
  std::vector<pid_t> members;
  for (const Process* process : JoinedWorld().scheduler.processes()) {
    if (process != Self()->process && ::getpgid(process->pid) == group)
      members.push_back(process->pid);
  }
  // The caller comes last, because the signal may end it.
  if (::getpgrp() == group) members.push_back(::getpid());
  for (const pid_t member : members) SignalProcess(member, signal);
  return members.empty() ? SetErrno(-ESRCH) : 0;
}

}  // namespace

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
  const int error = QUORATE_REAL(posix_spawn)(&process.pid, path, actions, attributes, arguments,
                                              WithSimulationVariables(environment).data());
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

long AwaitAnyChild(int* status, int flags, rusage* usage) {
  if (usage != nullptr) *usage = {};
  return AwaitChild(-1, status, flags);
}

// The C library's system() does not call the replacements.
int RunShell(const char* command) {
  if (command == nullptr) return 1;
  const char* const words[] = {"sh", "-c", command, nullptr};
  pid_t pid = 0;
  if (Spawn(&pid, "/bin/sh", nullptr, nullptr, const_cast<char* const*>(words), environ) != 0)
    return -1;
  int status = -1;
  while (AwaitChild(pid, &status, 0) < 0 && errno == EINTR) continue;
  return status;
}

long Kill(pid_t pid, int signal) {
  if (pid == -1) Abandon("a signal to all processes is not simulated");
  if (pid > 0) return SignalProcess(pid, signal);
  return SignalGroup(pid == 0 ? ::getpgrp() : -pid, signal);
}

}  // extern "C"

QUORATE_REPLACE(fork, Fork);
QUORATE_REPLACE(vfork, Fork);
QUORATE_REPLACE(posix_spawn, Spawn);
QUORATE_REPLACE(waitpid, AwaitChild);
QUORATE_REPLACE(wait3, AwaitAnyChild);
QUORATE_REPLACE(system, RunShell);
QUORATE_REPLACE(kill, Kill);

}  // namespace quorate::whole
