#include "tools/app_test/search.h"

#include <algorithm>
#include <chrono>
#include <format>
#include <ranges>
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

void AddHolding(const std::string& key, const testing::internal::Holding& holding,
                std::map<std::string, testing::internal::Holding>& sums) {
  testing::internal::Holding& sum = sums[key];
  sum.key = key;
  sum.handovers += holding.handovers;
  sum.was_paused = sum.was_paused || holding.was_paused;
}

}  // namespace

// The verdict needs the mild shapes of the program's own sites, so they come first, and the later
// stages share the remaining time. Seeds find the bugs that need several faults, and reach many
// sites in few runs. Seeds and variations only repeat the mild shapes, so they give way to the
// quick hard shapes after a fifth of that time. The variations give way to the slow ones after two
// fifths.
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
      while (runner_.elapsed() < until && RunSeeds(seed, kSeeds, seeded, max_pause)) continue;
    };
    run_seeds(start + budget / 5);
    RunAlternatives(Stage::kMild, start + budget / 5);
    CoverSites(Stage::kQuickHard, runner_.elapsed() + budget / 10);
    CoverSites(Stage::kReuse, runner_.elapsed() + budget / 10);
    run_seeds(
        std::clamp(runner_.elapsed() + budget / 4, start + budget / 2, start + budget / 4 * 3));
    RunAlternatives(Stage::kMild, start + budget / 5 * 2);
    CoverSites(Stage::kHard, kEnd);
    CoverSites(Stage::kLibrary, kEnd);
    run_seeds(kEnd);
    RunAlternatives(Stage::kHard, start + budget / 4 * 3);
    CoverSites(Stage::kHardInRecovery, kEnd);
    RunAlternatives(Stage::kHard, kEnd);
    RunAlternatives(Stage::kLibrary, kEnd);
  });
  result_.coverage = agenda_.coverage();
  if (result_.ran_out_of_time)
    result_.needed_budget = BudgetForMildShapes(*result_.coverage, runner_);
  return Conclude();
}

SearchResult Search::TrySeeds(std::uint64_t first, std::uint64_t last) {
  AfterPlainRun([&](const RunRecord& plain) {
    std::uint64_t seed = first;
    while (RunSeeds(seed, last, plain.candidates, runner_.limits().max_pause)) continue;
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
std::vector<Agenda::Entry*> Search::NextEntries(Stage stage) {
  std::vector<Agenda::Entry*> mild = agenda_.Next(Stage::kMild, runner_.limits().jobs);
  if (findings_.HasWrongResult() || !mild.empty()) return mild;
  return agenda_.Next(stage, runner_.limits().jobs);
}

// A wrong result settles the verdict, so the user should not wait long for further ones.
bool Search::HasLookedForMoreFailures() {
  constexpr int kPartsOfBudget = 8;
  if (!findings_.HasWrongResult()) {
    wrong_result_at_.reset();  // A later run has shown it to be an unhandled error.
    return false;
  }
  if (!wrong_result_at_) wrong_result_at_ = runner_.elapsed();
  return runner_.elapsed() - *wrong_result_at_ >= runner_.limits().budget / kPartsOfBudget;
}

void Search::CoverSites(Stage stage, std::chrono::milliseconds until) {
  while (true) {
    const std::vector<Agenda::Entry*> entries = NextEntries(stage);
    if (entries.empty() || runner_.elapsed() >= until || HasLookedForMoreFailures() ||
        !MayContinue())
      return;
    const Coverage coverage = agenda_.coverage();
    std::vector<PlannedRun> runs;
    for (const Agenda::Entry* entry : entries) {
      const Fault& fault = entry->target.fault;
      runs.push_back({runner_.PlanOf(entry->FaultsWith(fault)),
                      std::format("{} of {}: {}", coverage.tried + runs.size() + 1,
                                  coverage.total(), Describe(fault))});
    }
    std::vector<Trial> trials = runner_.RunTogether(std::move(runs));
    for (auto [entry, trial] : std::views::zip(entries, trials)) {
      entry->RecordAttempt(trial.run);
      if (!trial.failed() && !IsHard(entry->target.fault.kind)) AddRecoverySites(trial.run);
      entry->gave_up = Judge(std::move(trial), 0);
    }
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

bool Search::RunSeeds(std::uint64_t& seed, std::uint64_t last, FaultCounts candidates,
                      std::chrono::milliseconds max_pause) {
  for (const FaultKind kind : candidates.NonZero()) {
    if (std::ranges::count(kinds_, kind) == 0) candidates[kind] = 0;
  }
  if (seed > last || candidates.NonZero().empty() || findings_.HasWrongResult() || !MayContinue()) {
    return false;
  }
  std::vector<PlannedRun> runs;
  for (std::uint64_t next = seed; next <= last && runs.size() < runner_.limits().jobs; ++next) {
    runs.push_back({FaultPlan::OfSeed(next, candidates), std::format("seed {} of {}", next, last)});
    runs.back().plan.max_pause = max_pause;
  }
  for (Trial& trial : runner_.RunTogether(std::move(runs))) Judge(std::move(trial), seed++);
  return true;
}

void Search::RunAlternatives(Stage stage, std::chrono::milliseconds until) {
  while (runner_.elapsed() < until && !findings_.HasWrongResult()) {
    std::vector<PlannedRun> runs;
    while (runs.size() < runner_.limits().jobs) {
      const std::optional<std::vector<Fault>> faults = agenda_.TakeAlternative(stage);
      if (!faults) break;
      runs.push_back({runner_.PlanOf(*faults), "variation: " + Describe(faults->back())});
    }
    if (runs.empty() || !MayContinue()) return;
    for (Trial& trial : runner_.RunTogether(std::move(runs))) Judge(std::move(trial), 0);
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
  for (const testing::internal::Holding& holding : run.holdings)
    AddHolding(holding.key, holding, holdings_);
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

void Search::ConcludeHoldings() {
  for (const auto& [key, time_left] : long_leases_) {
    std::chrono::seconds& longest = result_.long_leases[runner_.sites().PatternOf(key)];
    longest = std::max(longest, time_left);
  }
  const bool knows_patterns = !runner_.plain_runs().empty();  // A replay may be the only run.
  for (const auto& [key, holding] : holdings_)
    AddHolding(knows_patterns ? runner_.sites().PatternOf(key) : key, holding, result_.holdings);
  if (!result_.coverage || !Selects(FaultKind::kPause)) return;
  for (const auto& [pattern, holding] : result_.holdings) {
    // The holders of an etcd lock have their keys below its name.
    const auto lease = result_.long_leases.lower_bound(pattern);
    const bool is_long = lease != result_.long_leases.end() && lease->first.starts_with(pattern);
    if (!holding.was_paused && !is_long) result_.unpaused_holders.push_back(pattern);
  }
}

SearchResult Search::Conclude() {
  ConcludeHoldings();
  result_.jobs = runner_.limits().jobs;
  for (Failure& failure : result_.failures)
    failure.looks_given_up =
        !runner_.limits().infers_give_ups && give_ups_.LooksGivenUp(failure.trial);
  const bool is_incomplete =
      result_.was_interrupted || result_.needed_budget || result_.has_unknown_sites;
  if (!result_.failures.empty()) {
    const Failure& first = result_.failures.front();
    if (first.WasRepeated()) result_.verdict = Verdict::kFailed;
    if (first.faults.empty()) result_.verdict = Verdict::kFailsWithoutFaults;
  } else if (result_.passed > 0 && !is_incomplete) {
    result_.verdict = Verdict::kPassed;
  }
  return std::move(result_);
}

}  // namespace quorate::tools::app_test
