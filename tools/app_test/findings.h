// Collects the runs that failed with faults, and groups those that failed alike.
#pragma once

#include <cstdint>
#include <vector>

#include "tools/app_test/diagnosis.h"

namespace quorate::tools::app_test {

class Findings {
 public:
  Findings(Runner& runner, const GiveUps& give_ups) : runner_(runner), give_ups_(give_ups) {}

  void Add(Trial trial, std::uint64_t seed);
  // Shrinks and confirms one failure of each new group. Only the first may begin after the budget.
  void Diagnose(bool with_unhandled_errors);
  // True if a confirmed failure is more than an unhandled error.
  bool HasWrongResult() const;
  // One failure of each group. Unconfirmed failures are last, after the unhandled errors.
  std::vector<Failure> Distinct() const;

 private:
  struct Group {
    Symptom symptom;
    bool is_unhandled_error = false;
    std::vector<std::size_t> members{};  // indices of `failures_`, with the best example first
  };

  // Later runs can change the groups, because they show which output is harmless.
  std::vector<Group> Groups() const;
  bool IsUnhandledError(std::size_t index, const std::vector<Symptom>& symptoms) const;

  Runner& runner_;
  const GiveUps& give_ups_;
  std::vector<Failure> failures_;
};

}  // namespace quorate::tools::app_test
