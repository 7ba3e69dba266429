// Makes the runs of one search, keeps its time, and learns sites and harmless output from each run.
#pragma once

#include <algorithm>
#include <chrono>
#include <exception>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/testing/faults/sites.h"
#include "tools/app_test/symptoms.h"
#include "tools/app_test/trial.h"

namespace quorate::tools::app_test {

struct Interrupted : std::exception {};

struct PlannedRun {
  FaultPlan plan;
  std::string purpose;
};

// A search reaches processes and time only through these functions.
struct SearchHost {
  // `purpose` is for a progress line. The function may throw Interrupted.
  std::function<Trial(const FaultPlan& plan, const std::string& purpose)> run;
  std::function<std::chrono::milliseconds()> elapsed;
  // Like `run`, for runs at the same time. Only a search with several jobs needs it.
  std::function<std::vector<Trial>(const std::vector<PlannedRun>& runs)> run_together{};
};

// The budget must have room for this many of the longest pauses: a few to find a failure, and three
// to confirm it.
inline constexpr int kPausesPerBudget = 6;

struct SearchLimits {
  std::chrono::milliseconds budget = std::chrono::milliseconds::max();
  std::chrono::milliseconds max_pause = FaultPlan().max_pause;
  bool infers_give_ups = true;  // Otherwise only the exit code kGaveUp gives up.
  std::size_t jobs = 1;
};

class Runner {
 public:
  Runner(SearchHost host, SearchLimits limits) : host_(std::move(host)), limits_(limits) {}

  Trial Run(const FaultPlan& plan, const std::string& purpose);
  Trial RunWith(std::vector<Fault> faults, const std::string& purpose);
  // Makes up to SearchLimits::jobs runs at the same time. All other functions run the program
  // alone.
  std::vector<Trial> RunTogether(std::vector<PlannedRun> runs);
  FaultPlan PlanOf(std::vector<Fault> faults) const;
  // The run is never cut short.
  Trial RunInFull(std::vector<Fault> faults, const std::string& purpose);
  // From now on, a run with faults is cut short if it takes much longer than all that have ended.
  // The verdict must no longer depend on such runs, so call this only after a full timeout.
  void ExpectHangs() { expects_hangs_ = true; }

  std::chrono::milliseconds elapsed() const { return host_.elapsed(); }
  bool HasTime() const { return elapsed() < limits_.budget; }
  const SearchLimits& limits() const { return limits_; }
  testing::internal::Sites& sites() { return sites_; }
  const Symptoms& symptoms() const { return symptoms_; }
  // The first two runs that passed without faults, and the latest one.
  const std::vector<RunRecord>& plain_runs() const { return plain_runs_; }
  std::chrono::milliseconds MeanRunTime() const { return elapsed() / std::max(runs_, 1); }
  // After such a run, a failure can no longer be blamed on a fault.
  const std::optional<Trial>& failure_without_faults() const { return failure_without_faults_; }

 private:
  std::optional<std::chrono::milliseconds> Patience() const;
  Trial Execute(const FaultPlan& plan, const std::string& purpose);
  void Learn(const Trial& trial);
  void KeepPlainRun(const Trial& trial);

  const SearchHost host_;
  const SearchLimits limits_;
  testing::internal::Sites sites_;
  Symptoms symptoms_;
  std::optional<Trial> failure_without_faults_;
  std::vector<RunRecord> plain_runs_;
  int runs_ = 0;
  std::chrono::nanoseconds longest_run_{0};  // of those that have ended
  bool expects_hangs_ = false;
};

}  // namespace quorate::tools::app_test
