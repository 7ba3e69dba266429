#include "tools/kv/supervisor.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <tuple>

#include "tools/common/fatal_signals.h"
#include "tools/kv/descendants.h"
#include "tools/kv/poll_command.h"

namespace quorate::tools {
namespace {

// A process that cannot be killed may run for long, and may start others that can.
constexpr std::chrono::milliseconds kMaxKillInterval{200};

bool HasControllingTerminal() {
  const int terminal = ::open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
  if (terminal >= 0) ::close(terminal);
  return terminal >= 0;
}

// Runs `exec` once the supervisor has closed `gate`.
[[noreturn]] void BecomeCommand(pid_t supervisor, const std::array<int, 2>& gate,
                                const std::function<void()>& exec) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  ::close(gate[1]);
  char byte = 0;
  std::ignore = ::read(gate[0], &byte, 1);
  if (::getppid() == supervisor) exec();
  ::_exit(127);
}

class CommandSupervisor {
 public:
  CommandSupervisor(pid_t owner, int reports) : owner_(owner), reports_(reports) {
    ::sigemptyset(&forwarded_);
    for (const int number : CatchableFatalSignals()) ::sigaddset(&forwarded_, number);
  }

  bool Start(const std::function<void()>& exec) {
    std::array<int, 2> gate{};
    if (::pipe2(gate.data(), O_CLOEXEC) != 0) return false;
    const pid_t supervisor = ::getpid();
    command_ = ::fork();
    if (command_ < 0) return false;
    if (command_ == 0) BecomeCommand(supervisor, gate, exec);
    SeparateProcessGroups();
    SendReport(command_);
    ::close(gate[1]);
    CloseOtherDescriptors();
    return true;
  }

  // Returns when no descendant is left.
  void Supervise() {
    PollCommand([this] { return ReapAll() || OwnerIsGone(); });
    PollCommand(
        [this] {
          KillAll();
          return ReapAll();
        },
        kMaxKillInterval);
  }

 private:
  void SeparateProcessGroups() const {
    // Only the job's group gets terminal input and Ctrl-C. Elsewhere, a group of its own spares the
    // command a second SIGTERM from wrappers such as timeout(1), and the caller its `kill 0`.
    if (!HasControllingTerminal()) ::setpgid(command_, command_);
    // This process must survive SIGKILL to the job. In another group of the same session, it would
    // keep the job from being orphaned, so Ctrl-Z would stop a job that no shell can resume.
    ::setsid();
  }

  // These copies would keep the owner's connections open after it has closed them.
  void CloseOtherDescriptors() {
    reports_ = ::dup2(reports_, STDIN_FILENO);
    ::closefrom(STDIN_FILENO + 1);
  }

  void SendReport(int number) const { std::ignore = ::write(reports_, &number, sizeof number); }

  bool OwnerIsGone() const {
    pollfd end{.fd = reports_, .events = 0, .revents = 0};  // POLLERR is always reported.
    return ::poll(&end, 1, 0) > 0;
  }

  // A command may stop `quorate` with `kill $PPID`.
  void ForwardSignals() const {
    const timespec no_wait{};
    for (int number = 0; (number = ::sigtimedwait(&forwarded_, nullptr, &no_wait)) > 0;) {
      if (::getppid() == owner_) ::kill(owner_, number);
    }
  }

  // Reaps the children that have ended. Returns true if none is left.
  bool ReapAll() {
    for (;;) {
      int status = 0;
      const pid_t pid = ::waitpid(-1, &status, WNOHANG);
      ForwardSignals();  // A command's last signal must precede its status.
      if (pid <= 0) return pid < 0;
      if (pid != command_) continue;
      command_ = 0;
      SendReport(status);
    }
  }

  // A process that this listing misses is adopted when its parent dies, and is in a later one.
  void KillAll() const {
    if (command_ != 0) {  // These need no /proc.
      ::kill(-command_, SIGKILL);
      ::kill(command_, SIGKILL);
    }
    for (const pid_t pid : descendants_.All()) ::kill(pid, SIGKILL);
  }

  const pid_t owner_;
  int reports_;
  sigset_t forwarded_{};
  Descendants descendants_;
  pid_t command_ = 0;  // 0 once it is reaped, because its ID may then be reused
};

}  // namespace

void RunSupervisor(pid_t owner, int reports, const std::function<void()>& exec) noexcept {
  ::prctl(PR_SET_NAME, kSupervisorName);
  CommandSupervisor supervisor(owner, reports);
  if (!supervisor.Start(exec)) ::_exit(EXIT_FAILURE);
  supervisor.Supervise();
  ::_exit(EXIT_SUCCESS);
}

}  // namespace quorate::tools
