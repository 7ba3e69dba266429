// A command that this process runs, and does not leave running.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

namespace quorate::tools {

class Child {
 public:
  // Runs `command` with `variable` = `value` added to the environment. It is killed when this
  // process dies, however that happens (Linux ties this to the thread that calls: call from the
  // main one). A command that cannot be run ends with status 127, as in a shell. An empty
  // `variable` adds nothing. `input` becomes its stdin, unless it is -1.
  Child(const std::vector<std::string>& command, const std::string& variable,
        const std::string& value, int input = -1);
  // Kills it if it still runs, and waits for its end.
  ~Child();
  Child(Child&&) = delete;

  bool started() const { return pid_ > 0; }
  pid_t pid() const { return pid_; }
  bool killed_by_signal() const { return killed_by_signal_; }  // once Ended()
  // Its exit status once it has ended, 128 + the signal's number if one killed it.
  std::optional<int> Ended();

 private:
  const bool own_group_;
  pid_t pid_ = -1;
  std::optional<int> status_;
  bool killed_by_signal_ = false;
};

}  // namespace quorate::tools
