#include "tools/app_test/search.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace quorate::tools::app_test {

// Seeds find the bugs that need several faults, and reach many sites in few runs. A program that is
// too large for the budget therefore gets them in the third quarter of the time. Seeds and
// variations only repeat the mild shapes, so they give way to the quick hard shapes after a fifth
// of the budget. The variations give way to the slow ones after two fifths.
SearchResult Search::Sweep() {
  constexpr std::uint64_t kSeeds = 20;  // about three for each kind of fault
  AfterPlainRun([this](const RunRecord& plain) {
    const Trial second = runner_.RunWith({}, "running without faults again");
    agenda_.AddSitesOf(plain);
    agenda_.AddSitesOf(second.run);
    const auto budget = runner_.limits().budget;
    constexpr auto kEnd = std::chrono::milliseconds::max();
    CoverSites(Stage::kMild, budget / 2);
    FaultCounts seeded;
    std::copy_n(plain.candidates.numbers.begin(), testing::internal::kSeededFaultKinds,
                seeded.numbers.begin());
    const auto max_pause = FaultPlan().max_pause;
    std::uint64_t seed = 1;
    const auto run_seeds = [&](std::chrono::milliseconds until) {
      while (runner_.elapsed() < until && RunSeed(seed, kSeeds, seeded, max_pause)) ++seed;
    };
    run_seeds(budget / 5);
    RunAlternatives(Stage::kMild, budget / 5);
    CoverSites(Stage::kQuickHard, runner_.elapsed() + budget / 10);
    run_seeds(std::clamp(runner_.elapsed() + budget / 4, budget / 2, budget / 4 * 3));
    RunAlternatives(Stage::kMild, budget / 5 * 2);
    CoverSites(Stage::kHard, kEnd);
    run_seeds(kEnd);
    RunAlternatives(Stage::kHard, budget / 4 * 3);
    CoverSites(Stage::kHardInRecovery, kEnd);
    RunAlternatives(Stage::kHard, kEnd);
  });
  result_.coverage = agenda_.coverage();
  return Conclude();
}

SearchResult Search::TrySeeds(std::uint64_t first, std::uint64_t last) {
  AfterPlainRun([&](const RunRecord& plain) {
    std::uint64_t seed = first;
    while (RunSeed(seed, last, plain.candidates, runner_.limits().max_pause)) ++seed;
  });
  return Conclude();
}

SearchResult Search::Replay(const std::vector<Fault>& faults) {
  try {
    const Trial trial = runner_.RunWith(faults, "replaying");
    Count(trial);
    if (trial.failed()) {
      result_.failures.push_back(
          {.trial = trial, .faults = trial.run.Faults(), .reproduced = true});
    }
  } catch (const Interrupted&) {
    result_.was_interrupted = true;
  }
  return Conclude();
}

void Search::AfterPlainRun(const std::function<void(const RunRecord&)>& search) {
  try {
    Trial plain = runner_.RunWith({}, "running without faults");
    if (!plain.end.ExitedWith(0)) {
      result_.failures.push_back({.trial = std::move(plain)});
      return;
    }
    Observe(plain.run);
    search(plain.run);
    findings_.Diagnose(/*with_unhandled_errors=*/true);
  } catch (const Interrupted&) {
    result_.was_interrupted = true;
  }
  result_.failures = findings_.Distinct();
  const std::optional<Trial>& flaky = runner_.failure_without_faults();
  if (!flaky) return;
  const Symptom symptom = runner_.symptoms().Of(flaky->end);
  std::erase_if(result_.failures, [&](const Failure& failure) {
    return !failure.reproduced || runner_.symptoms().Of(failure.trial.end) == symptom;
  });
  result_.failures.push_back({.trial = *flaky});
  result_.is_flaky = true;
}

void Search::CoverSites(Stage stage, std::chrono::milliseconds until) {
  while (Agenda::Entry* const entry =
             agenda_.Next(findings_.HasWrongResult() ? Stage::kMild : stage)) {
    if (runner_.elapsed() >= until || !MayContinue()) return;
    const Coverage coverage = agenda_.coverage();
    const Fault& fault = entry->target.fault;
    Trial trial = runner_.RunWith(entry->FaultsWith(fault),
                                  std::to_string(coverage.tried + 1) + " of " +
                                      std::to_string(coverage.total()) + ": " + Describe(fault));
    entry->RecordAttempt(trial.run);
    if (!trial.failed() && !IsHard(fault.kind)) AddRecoverySites(trial.run);
    Judge(std::move(trial), 0);
  }
}

void Search::AddRecoverySites(const RunRecord& run) {
  // This reaches the recovery from a failed recovery, and keeps the search finite.
  constexpr std::size_t kMaxEnablingFaults = 2;
  if (run.Faults().size() > kMaxEnablingFaults) return;
  if (agenda_.HasUnclearSite(run) && MayContinue()) {
    Judge(runner_.RunWith(run.Faults(), "repeating a run that made new calls"), 0);
  }
  agenda_.AddSitesOf(run);
}

bool Search::RunSeed(std::uint64_t seed, std::uint64_t last, FaultCounts candidates,
                     std::chrono::milliseconds max_pause) {
  for (const FaultKind kind : candidates.NonZero()) {
    if (std::ranges::count(kinds_, kind) == 0) candidates[kind] = 0;
  }
  if (seed > last || candidates.NonZero().empty() || findings_.HasWrongResult() || !MayContinue()) {
    return false;
  }
  FaultPlan plan = FaultPlan::OfSeed(seed, candidates);
  plan.max_pause = max_pause;
  Judge(runner_.Run(plan, "seed " + std::to_string(seed) + " of " + std::to_string(last)), seed);
  return true;
}

void Search::RunAlternatives(Stage stage, std::chrono::milliseconds until) {
  while (runner_.elapsed() < until && !findings_.HasWrongResult()) {
    const std::optional<std::vector<Fault>> faults = agenda_.TakeAlternative(stage);
    if (!faults || !MayContinue()) return;
    Judge(runner_.RunWith(*faults, "variation: " + Describe(faults->back())), 0);
  }
}

bool Search::MayContinue() {
  result_.ran_out_of_time = !runner_.HasTime();
  return !result_.ran_out_of_time && !runner_.failure_without_faults();
}

void Search::Observe(const RunRecord& run) {
  result_.saw_calls = result_.saw_calls || !run.calls.empty();
  if (std::ranges::count(kinds_, FaultKind::kPause, testing::internal::FamilyOf) == 0) return;
  for (const testing::internal::LongLease& lease : run.long_leases) {
    // The seeds of a sweep also spare leases that its other runs wait for.
    if (lease.time_left > runner_.limits().max_pause)
      long_leases_.emplace(lease.key, lease.time_left);
  }
}

void Search::Count(const Trial& trial) {
  Observe(trial.run);
  const std::vector<Fault> faults = trial.run.Faults();
  for (const Fault& fault : faults) ++result_.injected[fault.kind];
  if (trial.failed()) return;
  ++(trial.end.ExitedWith(kGaveUp) ? result_.gave_up
     : faults.empty()              ? result_.without_faults
                                   : result_.passed);
}

void Search::Judge(Trial trial, std::uint64_t seed) {
  Count(trial);
  if (!trial.failed() || trial.run.Faults().empty()) return;
  findings_.Add(std::move(trial), seed);
  // A test suite may have so many unhandled errors that their confirmation would use up the budget.
  findings_.Diagnose(/*with_unhandled_errors=*/false);
}

SearchResult Search::Conclude() {
  for (const auto& [key, time_left] : long_leases_) {
    std::chrono::seconds& longest = result_.long_leases[runner_.sites().PatternOf(key)];
    longest = std::max(longest, time_left);
  }
  if (!result_.failures.empty()) {
    const bool has_faults = !result_.failures.front().faults.empty();
    result_.verdict = has_faults ? Verdict::kFailed : Verdict::kFailsWithoutFaults;
  } else if (result_.passed > 0 && !result_.was_interrupted) {
    result_.verdict = Verdict::kPassed;
  }
  return std::move(result_);
}

}  // namespace quorate::tools::app_test
