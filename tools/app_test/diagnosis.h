// Finds the faults that a failure needs, and checks that they are its cause.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/app_test/give_ups.h"
#include "tools/app_test/runner.h"

namespace quorate::tools::app_test {

// The runs that followed a failure.
struct Confirmation {
  int with_faults = 0;
  int failed_again = 0;
  int without_faults = 0;  // none of which failed
};

struct Failure {
  Trial trial;
  std::vector<Fault> faults{};  // for a replay
  std::uint64_t seed = 0;       // 0 if the faults were not drawn
  std::size_t faults_before_shrinking = 0;
  int shrinking_runs = 0;
  Confirmation confirmation{};
  bool reproduced = false;
  bool is_unhandled_error = false;
  std::vector<std::string> causes{};  // of all runs that failed alike, such as "slow on put a"
  bool looks_given_up = false;        // so only --ci=false reports it
  std::string trace_file{};           // these two are empty if they could not be saved
  std::string output_file{};

  // Otherwise the failure is unconfirmed, and cannot decide the verdict.
  bool WasRepeated() const { return reproduced || confirmation.failed_again > 0; }
};

// Replays the failure once, and adds the result to its confirmation.
void RepeatWithFaults(Runner& runner, Failure& failure);
// Both functions stop if the program fails without faults.
void Shrink(Runner& runner, const GiveUps& give_ups, Failure& failure);
void Confirm(Runner& runner, Failure& failure);

}  // namespace quorate::tools::app_test
