#include "tools/app_test/runner.h"

namespace quorate::tools::app_test {

std::optional<std::chrono::milliseconds> Runner::Patience() const {
  // For a few retries with a backoff, even if the program itself takes no time.
  constexpr std::chrono::seconds kMargin{2};
  if (!expects_hangs_) return std::nullopt;
  return std::chrono::ceil<std::chrono::milliseconds>(2 * longest_run_ + kMargin);
}

// A run that got no fault may have been disturbed by the others, so its failure is not kept.
std::vector<Trial> Runner::RunTogether(std::vector<PlannedRun> runs) {
  if (runs.size() == 1) return {Run(runs.front().plan, runs.front().purpose)};
  for (PlannedRun& run : runs) run.plan.patience = Patience();
  std::vector<Trial> trials = host_.run_together(runs);
  for (std::size_t at = 0; at < trials.size(); ++at) {
    if (trials[at].failed() && trials[at].run.Faults().empty()) {
      runs[at].plan.patience.reset();
      trials[at] = Run(runs[at].plan, "repeating a failed run alone");
    } else {
      Learn(trials[at]);
    }
  }
  return trials;
}

Trial Runner::Run(const FaultPlan& plan, const std::string& purpose) {
  if (!expects_hangs_) return Execute(plan, purpose);
  FaultPlan impatient = plan;
  impatient.patience = Patience();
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
  Learn(trial);
  return trial;
}

void Runner::Learn(const Trial& trial) {
  ++runs_;
  sites_.Learn(trial.run);
  if (trial.end.kind != ProgramEnd::Kind::kHung)
    longest_run_ = std::max(longest_run_, trial.own_time);
  if (trial.end.ExitedWith(0)) symptoms_.LearnHarmless(trial.end);
  if (!trial.run.Faults().empty() || trial.is_cut_short) return;
  if (trial.end.ExitedWith(0)) KeepPlainRun(trial);
  if (trial.failed()) failure_without_faults_ = trial;
}

void Runner::KeepPlainRun(const Trial& trial) {
  constexpr std::size_t kKept = 3;
  if (plain_runs_.size() == kKept) plain_runs_.pop_back();
  plain_runs_.push_back(trial.run);
}

}  // namespace quorate::tools::app_test
