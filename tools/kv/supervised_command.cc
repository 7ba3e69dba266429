#include "tools/kv/supervised_command.h"

#include <unistd.h>

#include <chrono>

#include "tools/kv/poll_command.h"

namespace quorate::tools {
namespace {

// The longest time before SIGKILL for a command that must end.
constexpr std::chrono::seconds kCommandStopTime{1};
// Limits the wait for processes that cannot be killed, such as those of another user.
constexpr std::chrono::seconds kCommandKillTime{1};
// A service manager may signal the command shortly before it signals this process.
constexpr std::chrono::milliseconds kSignalDeliveryTime{100};

void PollCommandFor(std::chrono::milliseconds limit, const SupervisedCommand::Condition& done) {
  const auto deadline = std::chrono::steady_clock::now() + limit;
  PollCommand([&] { return done() || std::chrono::steady_clock::now() >= deadline; });
}

// A stopped process handles a signal only after it resumes.
void SignalAndResume(pid_t target, int signal) {
  ::kill(target, signal);
  ::kill(target, SIGCONT);
}

}  // namespace

SupervisedCommand::SupervisedCommand(Interrupt& interrupt, const std::vector<std::string>& command,
                                     const std::string& variable, const std::string& value,
                                     int input)
    : interrupt_(interrupt), child_(command, variable, value, input) {
  interrupt_.ExitOnRepeat(false);
}

SupervisedCommand::~SupervisedCommand() {
  interrupt_.ExitOnRepeat(true);
}

void SupervisedCommand::Wait(const Condition& must_end) {
  for (;;) {
    SuspendIfRequested();
    if (CommandEnded() || interrupt_.raised() || must_end()) break;
    child_.Ended(kMaxCommandPoll);  // A sleep would add its delay to that of the supervisor.
  }
  // A terminal or a service manager signals both processes, and the command may notice first.
  const int status = child_.Ended().value_or(0);
  if (Interrupt::arrived()) {
    PollCommand([this] { return interrupt_.raised(); });
  } else if (status == 128 + SIGINT || status == 128 + SIGTERM) {
    PollCommandFor(kSignalDeliveryTime, [&] { return interrupt_.raised() || must_end(); });
  }
}

bool SupervisedCommand::Stop(int signal, const Condition& must_end) {
  if (!overdue_()) SignalAll(signal);
  const auto wait_is_over = [&] {
    if (!overdue_()) SuspendIfRequested();
    if (overdue_()) return true;
    if (CommandEnded()) SignalNewOrphans(signal);
    return AllEnded() || interrupt_.repeated();
  };
  PollCommand([&] { return wait_is_over() || must_end(); });
  PollCommandFor(kCommandStopTime, wait_is_over);
  PollCommandFor(kCommandKillTime, [this] {
    SignalAll(SIGKILL);
    return AllEnded();
  });
  interrupt_.ExitOnRepeat(true);
  return AllEnded();
}

// The supervisor remains a child for as long as it has descendants.
bool SupervisedCommand::AllEnded() {
  return CommandEnded() && !GroupExists() && descendants_.Children().empty();
}

bool SupervisedCommand::CommandEnded() {
  descendants_.Reap();
  return child_.Ended().has_value();
}

// The command's own process group reveals most descendants even where /proc does not list them.
bool SupervisedCommand::GroupExists() {
  if (group_ended_) return false;
  const bool exists = ::kill(-child_.pid(), 0) == 0;
  group_ended_ = !exists && CommandEnded();
  return exists;
}

// Each descendant gets one signal, counting Ctrl-C, because another could cut its cleanup short.
// The command always gets `signal`: a shell may continue with its next line after Ctrl-C.
void SupervisedCommand::SignalAll(int signal) {
  const pid_t command = child_.pid();
  const bool running = !CommandEnded();  // Afterwards, its ID may be reused.
  std::vector<pid_t> processes = descendants_.All(child_.supervisor());
  if (running && processes.empty()) processes.push_back(command);  // /proc is unavailable.
  // A signal to the group also reaches the processes that were started after the listing.
  const bool has_group = GroupExists();
  if (has_group) SignalAndResume(-command, signal);
  const bool after_ctrl_c = signal != SIGKILL && Interrupt::from_keyboard();
  for (const pid_t pid : processes) {
    signalled_.insert(pid);
    if (has_group && ::getpgid(pid) == command) continue;
    SignalAndResume(pid, after_ctrl_c && pid != command && ReceivesCtrlC(pid) ? 0 : signal);
  }
}

// These were started too late for SignalAll(), and no parent is left to stop them.
void SupervisedCommand::SignalNewOrphans(int signal) {
  for (const pid_t pid : descendants_.Children(child_.supervisor())) {
    if (signalled_.insert(pid).second) SignalAndResume(pid, signal);
  }
}

// A suspended process cannot renew its lock, so the command must not keep running. The members of
// this job get SIGTSTP, as from Ctrl-Z, which lets an editor restore the terminal first.
void SupervisedCommand::SuspendIfRequested() {
  if (!DeferredSuspension::requested()) return;
  if (GroupExists()) ::kill(-child_.pid(), SIGSTOP);
  for (const pid_t pid : descendants_.All(child_.supervisor())) {
    ::kill(pid, ::getpgid(pid) == ::getpgrp() ? SIGTSTP : SIGSTOP);
  }
  DeferredSuspension::Suspend();
  if (overdue_()) return;
  for (const pid_t pid : descendants_.All(child_.supervisor())) ::kill(pid, SIGCONT);
  if (GroupExists()) ::kill(-child_.pid(), SIGCONT);
}

}  // namespace quorate::tools
