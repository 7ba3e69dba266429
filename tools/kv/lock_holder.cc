#include "tools/kv/lock_holder.h"

#include <poll.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <csignal>
#include <string_view>
#include <thread>
#include <utility>

#include "client/common/quantity.h"
#include "tools/common/output.h"
#include "tools/kv/lock_deadline.h"
#include "tools/kv/supervised_command.h"

namespace quorate::tools {
namespace {

// The interval between checks of the lock and signals.
constexpr std::chrono::milliseconds kHoldCheckInterval{10};
constexpr std::chrono::milliseconds kAcquireRetryDelay{200};
// A longer silence after a signal would look like a hang.
constexpr std::chrono::seconds kSlowStopNoticeDelay{2};
constexpr std::string_view kPidLabel = " pid ";
constexpr std::size_t kMaxShownHolderBytes = 200;

// The option parser has validated the text.
std::chrono::milliseconds ParsedMilliseconds(const std::string& text) {
  return std::chrono::ceil<std::chrono::milliseconds>(
      ParseDuration(text).value_or(std::chrono::microseconds(0)));
}

// False if stderr is full or closed.
bool CanPrintAtOnce() {
  pollfd output{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
  return ::poll(&output, 1, 0) == 1 && output.revents == POLLOUT;
}

}  // namespace

std::string ProcessLabel() {
  std::array<char, 256> host{'?'};
  ::gethostname(host.data(), host.size() - 1);
  return std::string(host.data()).append(kPidLabel).append(std::to_string(::getpid()));
}

CommandLock::CommandLock(Kind kind, const Settings& settings, Interrupt& interrupt,
                         const HoldArguments& arguments)
    : kind_(kind),
      settings_(settings),
      interrupt_(interrupt),
      arguments_(arguments),
      client_(settings.client_options()) {
  interrupt.SetHandler([stop = cancellation_] { stop.Cancel(); });
  interrupt.HandleTerminalSignals();
}

ExitCode CommandLock::Acquire(const std::string& value) {
  using std::chrono::milliseconds;
  const auto started = std::chrono::steady_clock::now();
  const milliseconds wait = arguments_.wait ? ParsedMilliseconds(*arguments_.wait) : kWaitForever;
  const auto time_left = [&] {
    return wait - std::chrono::floor<milliseconds>(std::chrono::steady_clock::now() - started);
  };
  LockOptions options{.ttl = ParsedMilliseconds(arguments_.ttl),
                      .holder = value,
                      .cancellation = cancellation_,
                      .on_wait = [this](const LockHolder& holder) { ReportWait(holder); },
                      .node = settings_.node};
  for (bool first = true;; first = false) {
    Result<Lock> lock = client_.AcquireLock(arguments_.name, options.Wait(time_left()));
    if (interrupt_.raised()) return kExitInterrupted;
    if (lock) {
      lock_ = *std::move(lock);
      return kExitOk;
    }
    if (time_left().count() <= 0 || !ShouldRetry(lock.error())) return ReportFailure(lock.error());
    if (first) PrintError("waiting: " + lock.error().detail);
    std::this_thread::sleep_for(kAcquireRetryDelay);
  }
}

// If no node has ever answered, the endpoints are probably wrong.
bool CommandLock::ShouldRetry(const Error& error) const {
  if (error.password_rejected()) return false;
  if (error.code == ErrorCode::kCannotConnect) return bool(client_.Seen());
  return error.error_class != ErrorClass::kFinal || error.code == ErrorCode::kSessionExpired;
}

ExitCode CommandLock::ReportFailure(const Error& error) {
  Json json;
  if (error.code != ErrorCode::kCompareFailed) return Report(settings_, std::move(json), error);
  if (settings_.json) {
    AddBytes(json, kind_ == Kind::kLock ? "lock" : "election", arguments_.name);
    return Report(settings_, std::move(json), error);
  }
  const Result<GetReply> key = client_.Get(arguments_.name);
  PrintError(key && key->found ? Describe({.found = true, .value = key->value})
                               : Escape(arguments_.name) + ": " + error.detail);
  return kExitCompareFailed;
}

void CommandLock::ReportWait(const LockHolder& holder) {
  if (std::exchange(reported_holder_, true) && !settings_.verbose) return;
  PrintError("waiting: " + Describe(holder));
}

std::string CommandLock::Describe(const LockHolder& holder) const {
  const std::string name = Escape(arguments_.name);
  if (!holder.found) return name + " is reserved for a client that began to wait earlier";
  std::string value = Escape(std::string_view(holder.value).substr(0, kMaxShownHolderBytes));
  if (holder.value.size() > kMaxShownHolderBytes) value += "...";
  if (value.empty()) value = "an unnamed client";
  if (kind_ == Kind::kElection) return name + " is led by " + value;
  // LockHolder does not say whether the key is attached to a session.
  const bool from_this_command = holder.value.find(kPidLabel) != std::string::npos;
  return name + " is held by " + value +
         (from_this_command ? ""
                            : ". If this is an ordinary key, it will never be released: delete it "
                              "or choose another name");
}

std::string CommandLock::LostMessage() const {
  return kind_ == Kind::kLock ? "the lock may have been lost" : "the leadership may have been lost";
}

ExitCode CommandLock::RunCommand() {
  const auto status = SuperviseCommand();
  if (!status) return status.error();
  Release();
  return interrupt_.raised() ? kExitInterrupted : static_cast<ExitCode>(*status);
}

std::expected<int, ExitCode> CommandLock::SuperviseCommand() {
  const std::string token = std::to_string(fencing_token());
  if (settings_.verbose)
    PrintError("holding " + Escape(arguments_.name) + ", fencing token " + token);
  LockDeadline deadline(lock_);
  SupervisedCommand command(interrupt_, arguments_.command, "QUORATE_FENCING_TOKEN", token);
  if (!command.started()) {
    PrintError("cannot start a process");
    return std::unexpected(kExitOther);
  }
  command.SetDeadline([&] { return deadline.ExpiryIsNear(); });
  bool lost = false;
  command.Wait([&] { return lost = deadline.Lost(); });
  // A command that exits by itself may have started a service on purpose.
  if (lost || interrupt_.raised() || command.killed_by_signal()) {
    StopCommand(command, deadline);
    lost = deadline.Lost();
  }
  // A full or closed stderr could block or end this process, so the command is stopped first.
  if (lost) PrintError(LostMessage() + ", terminating the command");
  const int status = command.ExitStatus();
  if (status == 127) PrintError("cannot run " + arguments_.command.front());
  if (lost) return std::unexpected(kExitRefused);
  return status;
}

// Only a command that was asked to stop may take its time. One that crashed needs a successor.
void CommandLock::StopCommand(SupervisedCommand& command, LockDeadline& deadline) {
  const auto notice_at = std::chrono::steady_clock::now() + kSlowStopNoticeDelay;
  bool noticed = false;
  const auto must_end = [&] {
    if (!noticed && std::chrono::steady_clock::now() >= notice_at && CanPrintAtOnce()) {
      PrintError("waiting for the command's processes to stop. A second signal kills them");
      noticed = true;
    }
    return deadline.Lost() || !interrupt_.raised();
  };
  if (command.Stop(SIGTERM, must_end)) return;
  PrintError("some processes of the command could not be killed");
  while (!command.AllEnded() && !deadline.Lost()) std::this_thread::sleep_for(kHoldCheckInterval);
}

ExitCode CommandLock::HoldUntilSignal() {
  while (!interrupt_.raised()) {
    if (lock_.lost()) {
      PrintError(LostMessage());
      return kExitRefused;
    }
    std::this_thread::sleep_for(kHoldCheckInterval);
  }
  Release();
  return kExitOk;
}

void CommandLock::Release() {
  const Result<WriteReply> closed = client_.CloseSession(lock_.session());
  if (closed) return;
  if (closed.error().code == ErrorCode::kSessionExpired) return PrintError(closed.error().detail);
  PrintError("could not release the lock, which will expire within " + arguments_.ttl + ": " +
             closed.error().detail);
}

}  // namespace quorate::tools
