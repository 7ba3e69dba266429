// Runs a program as `quorate test` does, but with an injected bug: strong reads are stale too.
//
//   illegal-faults COMMAND...
#include <iostream>

#include "tools/app_test/trial.h"

int main(int argc, char** argv) {
  using quorate::testing::internal::FaultPlan;
  quorate::testing::internal::FaultCounts candidates;
  candidates[quorate::testing::internal::FaultKind::kStale] = 1000;
  try {
    FaultPlan plan = FaultPlan::OfSeed(1, candidates);
    plan.treats_strong_reads_as_weak = true;
    const auto trial =
        quorate::tools::app_test::RunTrial({.command = {argv + 1, argv + argc}}, plan);
    std::cout << trial.end.output;
    return trial.failed() ? 1 : 0;
  } catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 2;
  }
}
