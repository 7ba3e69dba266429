// Passes the turn on when a process exits or crashes while it has it.
#pragma once

#include <poll.h>

#include <functional>
#include <string>
#include <vector>

#include "jepsen/simulator/launcher/watchdog.h"
#include "jepsen/simulator/world/world.h"

namespace quorate::whole {

class Supervisor {
 public:
  // The simulation stays halted until `on_halt` returns.
  Supervisor(World& world, std::function<void()> on_halt);

  // Runs the program with its stdout and stderr in the file `log`, and returns its exit code.
  // Throws std::runtime_error if the simulation cannot continue.
  int Run(std::vector<std::string> command, std::vector<std::string> environment,
          const std::string& log);

 private:
  void AwaitEvent();
  void OnSignal();

  World& world_;
  const std::function<void()> on_halt_;
  Watchdog watchdog_;
  std::vector<pollfd> watched_;  // the signals, and then the running processes
};

}  // namespace quorate::whole
