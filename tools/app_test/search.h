// Chooses the runs of a program, and reaches the verdict.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tools/app_test/agenda.h"
#include "tools/app_test/findings.h"

namespace quorate::tools::app_test {

enum class Verdict : std::uint8_t { kPassed, kFailed, kFailsWithoutFaults, kInconclusive };

struct SearchResult {
  Verdict verdict = Verdict::kInconclusive;
  // The runs with faults. A run in which none applied proves nothing.
  std::uint64_t passed = 0;
  std::uint64_t gave_up = 0;
  std::uint64_t stopped = 0;  // of those that gave up: they ended with the injected error
  std::uint64_t without_faults = 0;
  FaultCounts injected;
  std::vector<Failure> failures;     // A failure without faults is the last one.
  std::optional<Coverage> coverage;  // only of a sweep
  // The leases that were too long for a pause, by the pattern of their key.
  std::map<std::string, std::chrono::seconds> long_leases;
  // What sessions, leases and conditional TTLs have held in all runs, by the pattern of its key.
  std::map<std::string, testing::internal::Holding> holdings;
  // Those of a sweep whose holders got no pause, apart from `long_leases`.
  std::vector<std::string> unpaused_holders;
  std::vector<Fault> gave_up_at;  // one for each run that gave up after a fault
  // The sites whose serializable reads always reached a member that had seen every write.
  std::vector<std::string> fresh_reads;
  // Set if the time ran out before each site had its mild shapes, or before the last seed.
  std::optional<std::chrono::minutes> needed_budget;
  std::size_t missed_faults = 0;  // of a replay, because the program did not make their calls
  std::size_t jobs = 1;
  bool saw_calls = false;
  bool is_flaky = false;           // Runs without faults have both passed and failed.
  bool has_unknown_sites = false;  // The record of a run has dropped its early calls.
  bool ran_out_of_time = false;
  bool was_interrupted = false;
};

// Each object serves one call.
class Search {
 public:
  Search(SearchHost host, SearchLimits limits, std::vector<FaultKind> kinds)
      : kinds_(std::move(kinds)), runner_(std::move(host), limits) {}

  // Gives each site each fault. Unless that finds a wrong result, seeds, later calls and the hard
  // shapes follow.
  SearchResult Sweep();
  // Stops at the first wrong result.
  SearchResult TrySeeds(std::uint64_t first, std::uint64_t last);
  SearchResult Replay(const std::vector<Fault>& faults);

 private:
  // Runs the program without faults, and calls `search` if it passes.
  void AfterPlainRun(const std::function<void(const RunRecord& plain)>& search);
  std::vector<Agenda::Entry*> NextEntries(Stage stage);
  bool HasLookedForMoreFailures();
  void CoverSites(Stage stage, std::chrono::milliseconds until);
  void AddRecoverySites(const RunRecord& run);
  // Runs one seed for each job, and advances `seed`. Returns false instead if the seeds are
  // finished.
  bool RunSeeds(std::uint64_t& seed, std::uint64_t last, FaultCounts candidates,
                std::chrono::milliseconds max_pause);
  void RunAlternatives(Stage stage, std::chrono::milliseconds until);
  bool MayContinue();
  void Observe(const RunRecord& run);
  void Count(const Trial& trial);
  // Returns true if the program has given up.
  bool Judge(Trial trial, std::uint64_t seed);
  bool Selects(FaultKind family) const;
  void ConcludeHoldings();
  SearchResult Conclude();

  const std::vector<FaultKind> kinds_;
  Runner runner_;
  Agenda agenda_{runner_.sites(), kinds_};
  GiveUps give_ups_{runner_};
  Findings findings_{runner_, give_ups_};
  std::map<std::string, std::chrono::seconds> long_leases_;     // by key
  std::map<std::string, testing::internal::Holding> holdings_;  // likewise
  std::optional<std::chrono::milliseconds> wrong_result_at_;
  SearchResult result_;
};

}  // namespace quorate::tools::app_test
