// The pairs of a call site and a fault that a search has to try, their order, and its coverage.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/testing/faults/sites.h"
#include "tools/app_test/trial.h"

namespace quorate::tools::app_test {

struct UntriedFault {
  Fault fault;
  std::optional<Fault> after{};  // if the site is reused in the recovery from that fault
  bool is_library = false;
};

struct Coverage {
  std::size_t sites = 0;
  std::size_t tried = 0;
  std::size_t gave_up = 0;  // of those that were tried
  std::vector<UntriedFault> not_started{};
  std::vector<UntriedFault> not_reached{};  // because the program did not make the call again
  // The kinds that suit a call but were not chosen, with the flag that each needs.
  std::map<FaultKind, std::string> omitted{};

  std::size_t total() const { return tried + not_started.size() + not_reached.size(); }
};

// Each stage includes the earlier ones. kReuse has the mild shapes of sites that a recovery reuses.
// Only kLibrary and kHardInRecovery have the calls that the native library makes for itself.
enum class Stage : std::uint8_t { kMild, kReuse, kQuickHard, kHard, kLibrary, kHardInRecovery };

class Agenda {
 public:
  struct Entry {
    testing::internal::Target target;
    int attempts = 0;
    bool was_injected = false;
    bool gave_up = false;
    std::size_t alternatives_taken = 0;

    Stage stage() const;
    // The faults of a run that reaches the site, and gives it `last`.
    std::vector<Fault> FaultsWith(const Fault& last) const;
    void RecordAttempt(const RunRecord& run);
  };

  Agenda(testing::internal::Sites& sites, std::vector<FaultKind> kinds)
      : sites_(sites), kinds_(std::move(kinds)) {}

  // True if the run has a new site whose key may be random. Only a second run can tell.
  bool HasUnclearSite(const RunRecord& run) const;
  void AddSitesOf(const RunRecord& run);
  // `plain` is a run without faults.
  void AddReusedSitesOf(const RunRecord& run, const RunRecord& plain);
  // The entries whose turn is next, up to this number.
  std::vector<Entry*> Next(Stage stage, std::size_t count);

  // A further run for a fault that was injected: at a later call, or with another variant.
  std::optional<std::vector<Fault>> TakeAlternative(Stage stage);
  Coverage coverage() const;

 private:
  void Add(testing::internal::Target target);

  testing::internal::Sites& sites_;
  const std::vector<FaultKind> kinds_;
  std::deque<Entry> entries_;
  std::set<FaultKind> omitted_;
};

}  // namespace quorate::tools::app_test
