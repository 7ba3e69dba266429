#include "tools/kv/child.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>

namespace quorate::tools {
namespace {

// A shell at a terminal moves whole groups of processes to and fro, with the terminal and its
// Ctrl-C: what belongs to such a group must stay there.
bool HasTerminal() {
  const int terminal = ::open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
  if (terminal >= 0) ::close(terminal);
  return terminal >= 0;
}

// An inherited handler would swallow a request to stop that arrives before exec().
pid_t ForkWithoutHandlers() {
  sigset_t all;
  sigset_t before;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_BLOCK, &all, &before);
  const pid_t pid = ::fork();
  if (pid == 0) {
    for (int number = 1; number < NSIG; ++number) {
      if (std::signal(number, SIG_DFL) == SIG_IGN) std::signal(number, SIG_IGN);
    }
  }
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return pid;
}

}  // namespace

Child::Child(const std::vector<std::string>& command, const std::string& variable,
             const std::string& value, int input)
    : own_group_(!HasTerminal()) {
  // Everything that allocates comes before fork(): another thread may hold the allocator's lock.
  const std::string setting = variable + "=" + value;
  std::vector<char*> arguments;
  for (const std::string& word : command) arguments.push_back(const_cast<char*>(word.c_str()));
  arguments.push_back(nullptr);
  std::vector<char*> environment;
  if (!variable.empty()) environment.push_back(const_cast<char*>(setting.c_str()));
  for (char** one = environ; *one != nullptr; ++one) {
    if (std::strncmp(*one, setting.c_str(), variable.size() + 1) != 0) environment.push_back(*one);
  }
  environment.push_back(nullptr);
  const pid_t parent = ::getpid();
  pid_ = ForkWithoutHandlers();
  if (pid_ > 0 && own_group_) ::setpgid(pid_, pid_);  // both do it: neither knows who comes first
  if (pid_ != 0) return;
  if (own_group_) ::setpgid(0, 0);
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent) ::_exit(127);  // it died before the line above
  if (input >= 0 && ::dup2(input, STDIN_FILENO) < 0) ::_exit(127);
  ::execvpe(arguments[0], arguments.data(), environment.data());
  ::_exit(127);
}

Child::~Child() {
  if (!started() || Ended()) return;
  ::kill(own_group_ ? -pid_ : pid_, SIGKILL);
  while (::waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) {
  }
}

std::optional<int> Child::Ended() {
  int status = 0;
  if (status_ || !started()) return status_;
  if (::waitpid(pid_, &status, WNOHANG) != pid_) return std::nullopt;
  killed_by_signal_ = WIFSIGNALED(status);
  status_ = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  return status_;
}

}  // namespace quorate::tools
