// Tells a test that has merely ended with an injected error from one that has failed. Test runners
// have one exit code for both, and their output has no defined format, so only traces and further
// runs decide. In doubt, a run has failed.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/app_test/runner.h"

namespace quorate::tools::app_test {

class GiveUps {
 public:
  explicit GiveUps(Runner& runner) : runner_(runner) {}

  // Remembers whether the program passes with these faults, which saves runs.
  void Learn(const Trial& trial);
  // Returns the trial, with `stopped_at` if it has given up, or else a run that fails with some of
  // its faults or with similar ones. This may take further runs.
  Trial Judge(Trial trial);
  // An estimate for the last fault, from the runs so far.
  bool LooksGivenUp(const Trial& trial) const;

 private:
  // What the trace says about one error of a run.
  struct Reading {
    bool has_stopped = false;
    // If it is not empty, the program has stopped only if it also fails with these faults.
    std::vector<Fault> control{};
    std::set<std::string> with_other_data{};
    // If only other data is in doubt, a run with these faults may show where that is harmless.
    std::vector<Fault> at_omitted_write{};
  };

  // The arguments are as in SequelOf().
  Reading Read(const RunRecord& run, const CallRecord& failed, const RunRecord& base) const;
  bool HasStopped(const Trial& trial, const Fault& fault, const RunRecord& base);
  bool Settle(Reading reading);
  void LearnDependentSites(std::vector<Fault> faults, const RunRecord& base);
  bool PassesWith(const std::vector<Fault>& faults);
  Trial RunControl(const std::vector<Fault>& faults);

  Runner& runner_;
  std::map<std::string, bool> passes_;  // by the replay string
  // These sites have seen other data in runs that gave up, so they belong to a cleanup or to a test
  // that depends on an earlier one.
  std::set<std::string> dependent_sites_;
  std::optional<Trial> hang_or_crash_;  // of a control, until Judge() returns it
};

}  // namespace quorate::tools::app_test
