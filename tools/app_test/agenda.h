// The pairs of a call site and a fault that a search has to try, their order, and its coverage.
#pragma once

#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include "client/testing/faults/sites.h"
#include "tools/app_test/trial.h"

namespace quorate::tools::app_test {

struct Coverage {
  std::size_t sites = 0;
  std::size_t tried = 0;
  std::vector<Fault> not_started{};
  std::vector<Fault> not_reached{};  // because the program did not make the call again

  std::size_t total() const { return tried + not_started.size() + not_reached.size(); }
};

class Agenda {
 public:
  struct Entry {
    testing::internal::Target target;
    int attempts = 0;
    bool was_injected = false;

    // The faults of a run that reaches the site, and gives it `last`.
    std::vector<Fault> FaultsWith(const Fault& last) const;
    void RecordAttempt(const RunRecord& run);
  };

  Agenda(testing::internal::Sites& sites, std::vector<FaultKind> kinds)
      : sites_(sites), kinds_(std::move(kinds)) {}

  // True if the run has a new site whose key may be random. Only a second run can tell.
  bool HasUnclearSite(const RunRecord& run) const;
  void AddSitesOf(const RunRecord& run);
  // Returns null if no entry is left.
  Entry* Next();

  // Further runs for the faults that were injected: at later calls, and with other variants.
  std::vector<std::vector<Fault>> Alternatives() const;
  Coverage coverage() const;

 private:
  testing::internal::Sites& sites_;
  const std::vector<FaultKind> kinds_;
  std::deque<Entry> entries_;
};

}  // namespace quorate::tools::app_test
