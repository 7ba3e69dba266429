#include "tools/app_test/runner.h"

namespace quorate::tools::app_test {

Trial Runner::Run(const FaultPlan& plan, const std::string& purpose) {
  Trial trial = host_.run(plan, purpose);
  sites_.Learn(trial.run);
  if (trial.end.ExitedWith(0)) symptoms_.LearnHarmless(trial.end);
  if (trial.failed() && trial.run.Faults().empty()) failure_without_faults_ = trial;
  return trial;
}

Trial Runner::RunWith(std::vector<Fault> faults, const std::string& purpose) {
  FaultPlan plan = FaultPlan::Exactly(std::move(faults));
  plan.max_pause = limits_.max_pause;
  return Run(plan, purpose);
}

}  // namespace quorate::tools::app_test
