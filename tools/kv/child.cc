#include "tools/kv/child.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>

#include "client/common/spawn.h"
#include "tools/kv/supervisor.h"

namespace quorate::tools {
namespace {

// An inherited handler would swallow a request to stop that arrives before exec().
void RemoveSignalHandlers() {
  for (int number = 1; number < NSIG; ++number) {
    if (std::signal(number, SIG_DFL) == SIG_IGN) std::signal(number, SIG_IGN);
  }
}

// Returns nothing if the supervisor has ended without this report.
std::optional<int> ReadSupervisorReport(int reports) {
  int number = 0;
  ssize_t size = 0;
  while ((size = ::read(reports, &number, sizeof number)) < 0 && errno == EINTR) continue;
  if (size <= 0) return std::nullopt;
  return number;
}

}  // namespace

Child::Child(const std::vector<std::string>& command, const std::string& variable,
             const std::string& value, int input) {
  const std::string setting = variable + "=" + value;
  std::vector<char*> arguments;
  arguments.reserve(command.size() + 1);
  for (const std::string& word : command) arguments.push_back(const_cast<char*>(word.c_str()));
  arguments.push_back(nullptr);
  std::vector<char*> environment;
  if (!variable.empty()) environment.push_back(const_cast<char*>(setting.c_str()));
  for (char** one = environ; *one != nullptr; ++one) {
    if (std::strncmp(*one, setting.c_str(), variable.size() + 1) != 0) environment.push_back(*one);
  }
  environment.push_back(nullptr);
  Start([&] {
    if (input >= 0 && ::dup2(input, STDIN_FILENO) < 0) return;
    ::execvpe(arguments[0], arguments.data(), environment.data());
  });
}

void Child::Start(const std::function<void()>& exec) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return;
  reports_ = ends[0];
  const pid_t owner = ::getpid();
  sigset_t all;
  sigset_t before;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_BLOCK, &all, &before);
  supervisor_ = ::fork();
  if (supervisor_ == 0) {
    ::close(reports_);
    RemoveSignalHandlers();
    RunSupervisor(owner, ends[1], [&] {
      ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
      exec();
    });
  }
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  ::close(ends[1]);
  pid_ = ReadSupervisorReport(reports_).value_or(-1);
}

// The supervisor kills what is left when the pipe closes, so it is ended first to prevent that.
Child::~Child() {
  if (Ended() && ::waitpid(supervisor_, nullptr, WNOHANG) == 0) {
    ::kill(supervisor_, SIGKILL);
    ReapProcess(supervisor_);
  }
  if (reports_ >= 0) ::close(reports_);
}

std::optional<int> Child::Ended(std::chrono::milliseconds wait) {
  if (status_ || !started()) return status_;
  pollfd report{.fd = reports_, .events = POLLIN, .revents = 0};
  if (::poll(&report, 1, static_cast<int>(wait.count())) <= 0) return std::nullopt;
  // The command is killed when its supervisor dies.
  const int status = ReadSupervisorReport(reports_).value_or(W_EXITCODE(0, SIGKILL));
  killed_by_signal_ = WIFSIGNALED(status);
  status_ = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  return status_;
}

}  // namespace quorate::tools
