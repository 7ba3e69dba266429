// Acquires and holds a lock for `quorate lock` and `quorate elect`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "quorate/client.h"
#include "tools/common/exit_code.h"
#include "tools/common/interrupt.h"
#include "tools/common/settings.h"

namespace quorate::tools {

class LockDeadline;
class SupervisedCommand;

struct HoldArguments {
  std::string name;
  std::vector<std::string> command;
  std::string ttl = "10s";
  std::optional<std::string> wait{};  // absent: no limit
};

// "HOST pid N", the value of the key while `quorate lock` holds it.
std::string ProcessLabel();

class CommandLock {
 public:
  enum class Kind : std::uint8_t { kLock, kElection };

  CommandLock(Kind kind, const Settings& settings, Interrupt& interrupt,
              const HoldArguments& arguments);

  // Waits through leader changes and outages. Reports any failure, and returns its exit code.
  ExitCode Acquire(const std::string& value);
  std::uint64_t fencing_token() const { return lock_.fencing_token(); }

  // These hold the acquired lock and then release it. They end early if it is lost.
  ExitCode RunCommand();
  ExitCode HoldUntilSignal();

 private:
  bool ShouldRetry(const Error& error) const;
  ExitCode ReportFailure(const Error& error);
  void ReportWait(const LockHolder& holder);
  std::string Describe(const LockHolder& holder) const;
  std::string LostMessage() const;
  // Returns the command's exit status, unless it did not start or the lock was lost.
  std::expected<int, ExitCode> SuperviseCommand();
  void StopCommand(SupervisedCommand& command, LockDeadline& deadline);
  void Release();

  const Kind kind_;
  const Settings& settings_;
  Interrupt& interrupt_;
  const HoldArguments& arguments_;
  const Cancellation cancellation_ = Cancellation::Make();
  Client client_;
  Lock lock_;
  bool reported_holder_ = false;
};

}  // namespace quorate::tools
