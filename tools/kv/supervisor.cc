#include "tools/kv/supervisor.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <optional>
#include <tuple>

#include "tools/common/fatal_signals.h"
#include "tools/kv/descendants.h"
#include "tools/kv/kill_switch.h"
#include "tools/kv/poll_command.h"
#include "tools/kv/process_title.h"

namespace quorate::tools {
namespace {

// A process that cannot be killed may run for long, and may start others that can.
constexpr std::chrono::milliseconds kMaxKillInterval{200};

bool HasControllingTerminal() {
  const int terminal = ::open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
  if (terminal >= 0) ::close(terminal);
  return terminal >= 0;
}

// Runs `exec` once the supervisor has written to `gate`, and not if it dies first.
[[noreturn]] void BecomeCommand(const std::array<int, 2>& gate, const std::function<void()>& exec) {
  ::close(gate[1]);
  char byte = 0;
  if (::read(gate[0], &byte, 1) == 1) exec();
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
    command_ = ::fork();
    if (command_ < 0) return false;
    if (command_ == 0) BecomeCommand(gate, exec);
    SeparateProcessGroups();
    // The other descriptors would keep the owner's connections open after it has closed them.
    reports_ = ::dup2(reports_, STDIN_FILENO);
    const int gate_end = ::dup2(gate[1], STDOUT_FILENO);
    ::closefrom(STDOUT_FILENO + 1);
    kill_switch_.emplace(command_);
    SendReport(command_);
    std::ignore = ::write(gate_end, "x", 1);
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

  void SendReport(int number) const { std::ignore = ::write(reports_, &number, sizeof number); }

  bool OwnerIsGone() const {
    pollfd end{.fd = reports_, .events = 0, .revents = 0};  // POLLERR is always reported.
    return ::poll(&end, 1, 0) > 0;
  }

  // A command may stop `quorate` with `kill $PPID`.
  void ForwardSignals() const {
    const timespec no_wait{};
    for (siginfo_t info{}; ::sigtimedwait(&forwarded_, &info, &no_wait) > 0;) {
      if (::getppid() == owner_ && !ReportsFailedWrite(info)) ::kill(owner_, info.si_signo);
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
      kill_switch_.reset();  // The owner may now end this process to spare the descendants.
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
  std::optional<KillSwitch> kill_switch_;
  pid_t command_ = 0;  // 0 once it is reaped, because its ID may then be reused
};

}  // namespace

void RunSupervisor(pid_t owner, int reports, const std::function<void()>& exec) noexcept {
  SetProcessTitle(kSupervisorName);
  CommandSupervisor supervisor(owner, reports);
  if (!supervisor.Start(exec)) ::_exit(EXIT_FAILURE);
  supervisor.Supervise();
  ::_exit(EXIT_SUCCESS);
}

}  // namespace quorate::tools
