// A program that hosts the client library in various ways. host_test.py runs each scenario in a
// process of its own.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <string>

#include "quorate/client.h"

namespace quorate::host {

using namespace std::chrono_literals;

using Scenarios = std::map<std::string, std::function<void()>>;

Scenarios DurationScenarios();
Scenarios ExitScenarios();
Scenarios ForkScenarios();
Scenarios HandleScenarios();
Scenarios PluginScenarios();
Scenarios SignalScenarios();
Scenarios StrandScenarios();
Scenarios SuspendScenarios();

// The cluster and the certificates that the environment names.
Options Settings();

// Ends the process with a failure unless `condition` holds.
void Expect(bool condition, const std::string& expectation);

// Runs the function in a forked child, which must succeed.
void InChild(const std::function<void()>& run);

// Returns "ok", or the error's code and message.
template <typename T>
std::string Outcome(const Result<T>& result) {
  return result ? "ok" : ToString(result.error());
}

}  // namespace quorate::host
