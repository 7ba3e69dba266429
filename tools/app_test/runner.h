// Makes the runs of one search, keeps its time, and learns sites and harmless output from each run.
#pragma once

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

// A search reaches processes and time only through these functions.
struct SearchHost {
  // `purpose` is for a progress line. The function may throw Interrupted.
  std::function<Trial(const FaultPlan& plan, const std::string& purpose)> run;
  std::function<std::chrono::milliseconds()> elapsed;
};

// The budget must have room for this many of the longest pauses: a few to find a failure, and three
// to confirm it.
inline constexpr int kPausesPerBudget = 6;

struct SearchLimits {
  std::chrono::milliseconds budget = std::chrono::milliseconds::max();
  std::chrono::milliseconds max_pause = FaultPlan().max_pause;
};

class Runner {
 public:
  Runner(SearchHost host, SearchLimits limits) : host_(std::move(host)), limits_(limits) {}

  Trial Run(const FaultPlan& plan, const std::string& purpose);
  Trial RunWith(std::vector<Fault> faults, const std::string& purpose);

  std::chrono::milliseconds elapsed() const { return host_.elapsed(); }
  bool HasTime() const { return elapsed() < limits_.budget; }
  const SearchLimits& limits() const { return limits_; }
  testing::internal::Sites& sites() { return sites_; }
  const Symptoms& symptoms() const { return symptoms_; }
  // After such a run, a failure can no longer be blamed on a fault.
  const std::optional<Trial>& failure_without_faults() const { return failure_without_faults_; }

 private:
  const SearchHost host_;
  const SearchLimits limits_;
  testing::internal::Sites sites_;
  Symptoms symptoms_;
  std::optional<Trial> failure_without_faults_;
};

}  // namespace quorate::tools::app_test
