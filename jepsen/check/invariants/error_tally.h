// The exceptions and the tolerance of the rules that require calls to succeed.
#pragma once

#include <cstdint>
#include <string>

#include "jepsen/check/history/history.h"
#include "jepsen/check/invariants/index.h"

namespace quorate::check {

// Whether the operation's error describes the data, and not the cluster.
bool IsAboutData(const History& history, const Operation& op);
// False for a call that gives up early on purpose, and for the record of a long-lived watcher.
bool WaitsForService(const Operation& op);

// Counts the errors among operations that should all have been served.
class ErrorTally {
 public:
  explicit ErrorTally(const History& history) : history_(history) {}

  void Add(Position at);

  std::uint64_t operations() const { return operations_; }
  std::uint64_t errors() const;
  // Whether the errors exceed both this share of the operations and a small number.
  bool Exceeds(double rate) const;

  // A failed operation, and its description with the error's code. Both need errors() > 0.
  Position example() const { return example_; }
  std::string DescribeExample() const;

 private:
  const History& history_;
  std::uint64_t operations_ = 0;
  std::uint64_t errors_ = 0;
  std::uint64_t short_timeouts_ = 0;
  Position example_ = kNowhere;
};

}  // namespace quorate::check
