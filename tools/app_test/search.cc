#include "tools/app_test/search.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "tools/app_test/budget.h"

namespace quorate::tools::app_test {
namespace {

// The sites that read keys of an earlier write with a weak level, and could never miss that write.
std::vector<std::string> FreshReadsOf(const RunRecord& run, const testing::internal::Sites& sites) {
  using testing::internal::Candidate;
  std::map<std::string, const CallRecord*> last_reads;
  std::set<std::string> may_be_stale;
  for (const CallRecord& call : run.calls) {
    if (!call.is_weak || call.text.port != testing::internal::Port::kEtcd) continue;
    last_reads[sites.NameOf(call.site)] = &call;
    if (std::ranges::count(call.candidates, FaultKind::kStale, &Candidate::kind) > 0)
      may_be_stale.insert(sites.NameOf(call.site));
  }
  std::vector<std::string> names;
  for (const auto& [name, read] : last_reads) {
    const auto writes = [&keys = read->facts().read](const CallRecord& one) {
      return one.HasWritten(keys);
    };
    if (!may_be_stale.contains(name) && std::any_of(run.calls.data(), read, writes))
      names.push_back(name);
  }
  return names;
}

}  // namespace

// The verdict needs the mild shapes of each site, so they come first, and the later stages share
// the remaining time. Seeds find the bugs that need several faults, and reach many sites in few
// runs. Seeds and variations only repeat the mild shapes, so they give way to the quick hard shapes
// after a fifth of that time. The variations give way to the slow ones after two fifths.
SearchResult Search::Sweep() {
  constexpr std::uint64_t kSeeds = 20;  // about three for each kind of fault
  AfterPlainRun([this](const RunRecord& plain) {
    const Trial second = runner_.RunWith({}, "running without faults again");
    agenda_.AddSitesOf(plain);
    agenda_.AddSitesOf(second.run);
    result_.has_unknown_sites =
        !plain.calls.empty() && plain.calls.back().number > plain.calls.size();
    constexpr auto kEnd = std::chrono::milliseconds::max();
    CoverSites(Stage::kMild, kEnd);
    const auto start = std::min(runner_.elapsed(), runner_.limits().budget);
    const auto budget = runner_.limits().budget - start;
    FaultCounts seeded;
    std::copy_n(plain.candidates.numbers.begin(), testing::internal::kSeededFaultKinds,
                seeded.numbers.begin());
    const auto max_pause = FaultPlan().max_pause;
    std::uint64_t seed = 1;
    const auto run_seeds = [&](std::chrono::milliseconds until) {
      while (runner_.elapsed() < until && RunSeed(seed, kSeeds, seeded, max_pause)) ++seed;
    };
    run_seeds(start + budget / 5);
    RunAlternatives(Stage::kMild, start + budget / 5);
    CoverSites(Stage::kQuickHard, runner_.elapsed() + budget / 10);
    CoverSites(Stage::kReuse, runner_.elapsed() + budget / 10);
    run_seeds(
        std::clamp(runner_.elapsed() + budget / 4, start + budget / 2, start + budget / 4 * 3));
    RunAlternatives(Stage::kMild, start + budget / 5 * 2);
    CoverSites(Stage::kHard, kEnd);
    run_seeds(kEnd);
    RunAlternatives(Stage::kHard, start + budget / 4 * 3);
    CoverSites(Stage::kHardInRecovery, kEnd);
    RunAlternatives(Stage::kHard, kEnd);
  });
  result_.coverage = agenda_.coverage();
  if (result_.ran_out_of_time)
    result_.needed_budget = BudgetForMildShapes(*result_.coverage, runner_);
  return Conclude();
}

SearchResult Search::TrySeeds(std::uint64_t first, std::uint64_t last) {
  AfterPlainRun([&](const RunRecord& plain) {
    std::uint64_t seed = first;
    while (RunSeed(seed, last, plain.candidates, runner_.limits().max_pause)) ++seed;
    if (result_.ran_out_of_time) result_.needed_budget = BudgetForRuns(last - seed + 1, runner_);
  });
  return Conclude();
}

SearchResult Search::Replay(const std::vector<Fault>& faults) {
  try {
    Trial trial = runner_.RunWith(faults, "replaying");
    result_.missed_faults = faults.size() - std::min(faults.size(), trial.run.Faults().size());
    trial = give_ups_.Judge(std::move(trial));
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
    if (Selects(FaultKind::kStale)) result_.fresh_reads = FreshReadsOf(plain.run, runner_.sites());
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

// Any stage may reveal a site, and the verdict needs its mild shapes.
Agenda::Entry* Search::NextEntry(Stage stage) {
  Agenda::Entry* const mild = agenda_.Next(Stage::kMild);
  if (findings_.HasWrongResult() || mild != nullptr) return mild;
  return agenda_.Next(stage);
}

void Search::CoverSites(Stage stage, std::chrono::milliseconds until) {
  while (Agenda::Entry* const entry = NextEntry(stage)) {
    if (runner_.elapsed() >= until || !MayContinue()) return;
    const Coverage coverage = agenda_.coverage();
    const Fault& fault = entry->target.fault;
    Trial trial = runner_.RunWith(entry->FaultsWith(fault),
                                  std::to_string(coverage.tried + 1) + " of " +
                                      std::to_string(coverage.total()) + ": " + Describe(fault));
    entry->RecordAttempt(trial.run);
    if (!trial.failed() && !IsHard(fault.kind)) AddRecoverySites(trial.run);
    entry->gave_up = Judge(std::move(trial), 0);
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
  if (!findings_.HasWrongResult()) agenda_.AddReusedSitesOf(run, runner_.plain_runs().front());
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

bool Search::Selects(FaultKind family) const {
  return std::ranges::count(kinds_, family, testing::internal::FamilyOf) > 0;
}

void Search::Observe(const RunRecord& run) {
  result_.saw_calls = result_.saw_calls || !run.calls.empty();
  if (!Selects(FaultKind::kPause)) return;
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
  ++(trial.gave_up() ? result_.gave_up : faults.empty() ? result_.without_faults : result_.passed);
  if (trial.stopped_at) ++result_.stopped;
  if (trial.gave_up() && !faults.empty())
    result_.gave_up_at.push_back(
        trial.stopped_at.value_or(runner_.sites().AimedFaults(trial.run).back()));
}

bool Search::Judge(Trial trial, std::uint64_t seed) {
  give_ups_.Learn(trial);
  trial = give_ups_.Judge(std::move(trial));
  Count(trial);
  if (!trial.failed() || trial.run.Faults().empty()) return trial.gave_up();
  findings_.Add(std::move(trial), seed);
  // A test suite may have so many unhandled errors that their confirmation would use up the budget.
  findings_.Diagnose(/*with_unhandled_errors=*/false);
  return false;
}

SearchResult Search::Conclude() {
  for (const auto& [key, time_left] : long_leases_) {
    std::chrono::seconds& longest = result_.long_leases[runner_.sites().PatternOf(key)];
    longest = std::max(longest, time_left);
  }
  for (Failure& failure : result_.failures)
    failure.looks_given_up =
        !runner_.limits().infers_give_ups && give_ups_.LooksGivenUp(failure.trial);
  const bool is_incomplete =
      result_.was_interrupted || result_.needed_budget || result_.has_unknown_sites;
  if (!result_.failures.empty()) {
    const bool has_faults = !result_.failures.front().faults.empty();
    result_.verdict = has_faults ? Verdict::kFailed : Verdict::kFailsWithoutFaults;
  } else if (result_.passed > 0 && !is_incomplete) {
    result_.verdict = Verdict::kPassed;
  }
  return std::move(result_);
}

}  // namespace quorate::tools::app_test
