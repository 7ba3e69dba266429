// A command that this process runs, and does not leave running.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace quorate::tools {

class Child {
 public:
  // Runs `command` below a supervisor (supervisor.h), with `variable` = `value` added to the
  // environment. It and its descendants are killed when this process dies, however that happens.
  // A command that cannot be run ends with status 127, as in a shell. An empty `variable` adds
  // nothing. `input` becomes its stdin, unless it is -1.
  Child(const std::vector<std::string>& command, const std::string& variable,
        const std::string& value, int input = -1);
  // If it still runs, the supervisor kills it and its descendants. Otherwise they continue.
  ~Child();
  Child(Child&&) = delete;

  bool started() const { return pid_ > 0; }
  pid_t pid() const { return pid_; }
  pid_t supervisor() const { return supervisor_; }
  bool killed_by_signal() const { return killed_by_signal_; }  // once Ended()
  // Its exit status once it has ended, 128 + the signal's number if one killed it. The call
  // blocks for at most `wait`.
  std::optional<int> Ended(std::chrono::milliseconds wait = {});

 private:
  void Start(const std::function<void()>& exec);

  pid_t supervisor_ = -1;
  int reports_ = -1;  // the read end of the supervisor's pipe
  pid_t pid_ = -1;
  std::optional<int> status_;
  bool killed_by_signal_ = false;
};

}  // namespace quorate::tools
