#include "tools/app_test/runner.h"

namespace quorate::tools::app_test {

Trial Runner::Run(const FaultPlan& plan, const std::string& purpose) {
  if (!expects_hangs_) return Execute(plan, purpose);
  // For a few retries with a backoff, even if the program itself takes no time.
  constexpr std::chrono::seconds kMargin{2};
  FaultPlan impatient = plan;
  impatient.patience = std::chrono::ceil<std::chrono::milliseconds>(2 * longest_run_ + kMargin);
  Trial trial = Execute(impatient, purpose);
  if (trial.is_cut_short && trial.run.Faults().empty()) return Execute(plan, purpose);
  return trial;
}

Trial Runner::RunWith(std::vector<Fault> faults, const std::string& purpose) {
  return faults.empty() ? RunInFull({}, purpose) : Run(PlanOf(std::move(faults)), purpose);
}

Trial Runner::RunInFull(std::vector<Fault> faults, const std::string& purpose) {
  return Execute(PlanOf(std::move(faults)), purpose);
}

FaultPlan Runner::PlanOf(std::vector<Fault> faults) const {
  FaultPlan plan = FaultPlan::Exactly(std::move(faults));
  plan.max_pause = limits_.max_pause;
  return plan;
}

Trial Runner::Execute(const FaultPlan& plan, const std::string& purpose) {
  Trial trial = host_.run(plan, purpose);
  ++runs_;
  sites_.Learn(trial.run);
  if (trial.end.kind != ProgramEnd::Kind::kHung)
    longest_run_ = std::max(longest_run_, trial.own_time);
  if (trial.end.ExitedWith(0)) symptoms_.LearnHarmless(trial.end);
  if (!trial.run.Faults().empty() || trial.is_cut_short) return trial;
  if (trial.end.ExitedWith(0)) KeepPlainRun(trial);
  if (trial.failed()) failure_without_faults_ = trial;
  return trial;
}

void Runner::KeepPlainRun(const Trial& trial) {
  constexpr std::size_t kKept = 3;
  if (plain_runs_.size() == kKept) plain_runs_.pop_back();
  plain_runs_.push_back(trial.run);
}

}  // namespace quorate::tools::app_test
