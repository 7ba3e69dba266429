// Runs and stops the command of `quorate lock`, `elect` and `watch --exec`.
#pragma once

#include <csignal>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/common/interrupt.h"
#include "tools/kv/child.h"
#include "tools/kv/deferred_suspension.h"
#include "tools/kv/descendants.h"

namespace quorate::tools {

// Use this class on the main thread. The caller must have given `interrupt` a handler.
class SupervisedCommand {
 public:
  using Condition = std::function<bool()>;

  // The other arguments are those of Child.
  SupervisedCommand(Interrupt& interrupt, const std::vector<std::string>& command,
                    const std::string& variable, const std::string& value, int input = -1);
  // Leaves the background processes of a command that has exited running.
  ~SupervisedCommand();
  SupervisedCommand(const SupervisedCommand&) = delete;
  SupervisedCommand& operator=(const SupervisedCommand&) = delete;

  bool started() const { return child_.started(); }
  bool killed_by_signal() const { return child_.killed_by_signal(); }
  int ExitStatus() { return child_.Ended().value_or(128 + SIGKILL); }

  // Once `overdue` holds, Stop() kills without delay, and suspended processes are not resumed. The
  // condition must stay true, and must imply the `must_end` of the next two functions.
  void SetDeadline(Condition overdue) { overdue_ = std::move(overdue); }
  // Waits until the command itself has ended, an interrupt arrives or `must_end` holds.
  void Wait(const Condition& must_end);
  // Sends `signal` to the command and all its descendants, and waits for their end. They are killed
  // on a repeated interrupt, or a second after `must_end` holds. Returns false if some survive.
  bool Stop(int signal, const Condition& must_end);
  bool AllEnded();

 private:
  bool CommandEnded();
  bool GroupExists();
  void SignalAll(int signal);
  void SignalNewOrphans(int signal);
  void SuspendIfRequested();

  Interrupt& interrupt_;
  DeferredSuspension suspension_;
  // It adopts the processes of a supervisor that is killed. It precedes child_, whose supervisor
  // would otherwise count as an earlier child.
  Descendants descendants_;
  Child child_;
  Condition overdue_ = [] { return false; };
  std::set<pid_t> signalled_;
  bool group_ended_ = false;  // Its ID may then be reused.
};

}  // namespace quorate::tools
