#include "jepsen/simulator/launcher/supervisor.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <stdexcept>
#include <system_error>
#include <utility>

namespace quorate::whole {
namespace {

std::vector<char*> Pointers(std::vector<std::string>& words) {
  std::vector<char*> pointers;
  pointers.reserve(words.size() + 1);
  for (std::string& word : words) pointers.push_back(word.data());
  pointers.push_back(nullptr);
  return pointers;
}

pid_t Start(std::vector<std::string>& command, std::vector<std::string>& environment,
            const std::string& log) {
  posix_spawn_file_actions_t files{};
  ::posix_spawn_file_actions_init(&files);
  ::posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  ::posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, log.c_str(),
                                     O_WRONLY | O_CREAT | O_APPEND, 0644);
  ::posix_spawn_file_actions_adddup2(&files, STDOUT_FILENO, STDERR_FILENO);
  posix_spawnattr_t attributes{};
  ::posix_spawnattr_init(&attributes);
  ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);  // blocks no signal
  pid_t pid = 0;
  const int error = ::posix_spawn(&pid, command.at(0).c_str(), &files, &attributes,
                                  Pointers(command).data(), Pointers(environment).data());
  ::posix_spawn_file_actions_destroy(&files);
  if (error != 0)
    throw std::system_error(error, std::generic_category(), "cannot start " + command[0]);
  return pid;
}

}  // namespace

Supervisor::Supervisor(World& world, std::function<void()> on_halt)
    : world_(world), on_halt_(std::move(on_halt)) {
  sigset_t signals{};
  for (const int signal : {kNewProcessSignal, kHaltedSignal, kFailedSignal})
    ::sigaddset(&signals, signal);
  ::sigprocmask(SIG_BLOCK, &signals, nullptr);
  watched_.push_back({::signalfd(-1, &signals, SFD_CLOEXEC), POLLIN, 0});
}

int Supervisor::Run(std::vector<std::string> command, std::vector<std::string> environment,
                    const std::string& log) {
  Thread& first = world_.scheduler.AddProcess();
  world_.spawned = &first;
  first.process->pid = Start(command, environment, log);
  world_.GiveTurn(first);
  for (;;) {
    Process& process = *world_.running.load()->process;
    // The process may have passed the turn on before it was killed.
    if (!HasExited(process.pid) || world_.running.load()->process != &process) {
      AwaitEvent();
      continue;
    }
    if (world_.spawned != nullptr)
      throw std::runtime_error("a program did not load the simulation's library");
    if (&process == first.process) break;
    world_.Release(process);
    Thread* const next = world_.ChooseNext();
    if (next == nullptr) throw std::runtime_error("all threads are blocked without a timeout");
    world_.GiveTurn(*next);
  }
  int status = 0;
  ::waitpid(first.process->pid, &status, 0);
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

void Supervisor::AwaitEvent() {
  if (::poll(watched_.data(), watched_.size(), Watchdog::kIntervalMs) <= 0) {
    if (const std::string error = watchdog_.Check(world_); !error.empty())
      throw std::runtime_error(error);
    return;
  }
  if (std::exchange(watched_.front().revents, 0) != 0) OnSignal();
  std::erase_if(watched_, [](const pollfd& process) {
    return process.revents != 0 && ::close(process.fd) == 0;
  });
}

void Supervisor::OnSignal() {
  signalfd_siginfo signal{};
  if (::read(watched_.front().fd, &signal, sizeof signal) <= 0) return;
  if (signal.ssi_signo == kFailedSignal) throw std::runtime_error(world_.failure.c_str());
  if (signal.ssi_signo == kHaltedSignal) {
    on_halt_();
    world_.resume.Open();
  } else if (const int handle = OpenProcess(static_cast<int>(signal.ssi_pid)); handle >= 0) {
    watched_.push_back({handle, POLLIN, 0});
  }
}

}  // namespace quorate::whole
