#include "tools/kv/descendants.h"

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>
#include <system_error>

namespace quorate::tools {
namespace {

// The kernel lists each child under the thread that started it.
void AppendChildProcesses(pid_t parent, std::vector<pid_t>& processes) {
  std::error_code error;
  std::filesystem::directory_iterator thread("/proc/" + std::to_string(parent) + "/task", error);
  for (; !error && thread != std::filesystem::directory_iterator(); thread.increment(error)) {
    std::ifstream children(thread->path() / "children");
    for (pid_t pid = 0; children >> pid;) processes.push_back(pid);
  }
}

// Returns a child that has ended, without reaping it: 0 if all still run, -1 without children.
pid_t PeekEndedChild() {
  siginfo_t ended{};
  return ::waitid(P_ALL, 0, &ended, WEXITED | WNOHANG | WNOWAIT) == 0 ? ended.si_pid : -1;
}

// The /proc of another PID namespace uses the same numbers for other processes.
bool ProcShowsOwnNamespace() {
  std::error_code ignored;
  return std::filesystem::read_symlink("/proc/self", ignored) == std::to_string(::getpid());
}

}  // namespace

Descendants::Descendants() {
  std::signal(SIGCHLD, SIG_DFL);
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  for (const pid_t pid : Children()) earlier_children_.insert(pid);
}

Descendants::~Descendants() {
  ::prctl(PR_SET_CHILD_SUBREAPER, 0);
  std::signal(SIGCHLD, SIG_IGN);  // The kernel now reaps the adopted processes that end later.
  Reap();
}

std::vector<pid_t> Descendants::Children(pid_t supervisor) const {
  std::vector<pid_t> children;
  if (PeekEndedChild() >= 0 && ProcShowsOwnNamespace()) AppendChildProcesses(::getpid(), children);
  std::erase_if(children, [this](pid_t pid) { return earlier_children_.contains(pid); });
  if (std::erase(children, supervisor) > 0) AppendChildProcesses(supervisor, children);
  return children;
}

std::vector<pid_t> Descendants::All(pid_t supervisor) const {
  std::vector<pid_t> all = Children(supervisor);
  for (std::size_t next = 0; next < all.size(); ++next) AppendChildProcesses(all[next], all);
  return all;
}

void Descendants::Reap() {
  for (pid_t pid = PeekEndedChild(); pid > 0; pid = PeekEndedChild()) {
    ::waitpid(pid, nullptr, WNOHANG);
    earlier_children_.erase(pid);
  }
}

bool ReceivesCtrlC(pid_t pid) {
  if (::getpgid(pid) != ::getpgrp()) return false;
  std::ifstream status("/proc/" + std::to_string(pid) + "/status");
  std::uint64_t ignored_signals = 0;
  for (std::string word; status >> word;) {
    if (word == "SigIgn:") status >> std::hex >> ignored_signals;
  }
  return (ignored_signals & (1U << (SIGINT - 1))) == 0;
}

}  // namespace quorate::tools
