// Runs a program without faults and then with those of each seed, and shrinks the first failure.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tools/app_test/trial.h"

namespace quorate::tools::app_test {

enum class Verdict : std::uint8_t { kPassed, kFailed, kFailsWithoutFaults, kInconclusive };

struct SearchResult {
  Verdict verdict = Verdict::kInconclusive;
  // The runs with faults. A run in which none applied proves nothing.
  std::uint64_t passed = 0;
  std::uint64_t gave_up = 0;
  std::uint64_t without_faults = 0;
  testing::internal::FaultCounts injected;
  // The rest is for the two verdicts of failure.
  Trial failure;
  std::uint64_t seed = 0;  // 0: the run without faults, or a replay
  std::size_t faults_before_shrinking = 0;
  int shrinking_runs = 0;
  bool reproduced = false;  // by a run with a list of faults
};

class Search {
 public:
  using Run = std::function<Trial(const testing::internal::FaultPlan&)>;
  using Say = std::function<void(const std::string& progress)>;

  Search(Run run, Say say) : run_(std::move(run)), say_(std::move(say)) {}

  // Each object serves one of these two calls.
  SearchResult TrySeeds(std::uint64_t first, std::uint64_t last,
                        const std::vector<testing::internal::FaultKind>& kinds);
  SearchResult Replay(std::vector<testing::internal::Fault> faults);

 private:
  // Returns false if the trial has failed.
  bool Count(Trial trial);
  void Shrink();
  bool FailsWith(const std::vector<testing::internal::Fault>& faults);

  const Run run_;
  const Say say_;
  SearchResult result_;
};

}  // namespace quorate::tools::app_test
