#include "jepsen/check/invariants/error_tally.h"

#include "jepsen/check/history/sentence.h"

namespace quorate::check {
namespace {

constexpr std::uint64_t kFewestErrors = 10;
// Any brief stall of the machine can exceed a shorter timeout than this.
constexpr Time kPatience = 1'000'000;
// Such timeouts count as errors only above this share of the operations.
constexpr double kMostShortTimeouts = 0.2;

bool IsShortTimeout(const History& history, const Operation& op) {
  return history.timeout < kPatience && history.values.text(history.failure(op).code) == "DEADLINE";
}

}  // namespace

bool IsAboutData(const History& history, const Operation& op) {
  if (op.function == Function::kUse || op.acquires() || op.releases() || op.compared_unequal) {
    return true;
  }
  if (HasHolders(history.model) && op.function == Function::kWrite) return true;  // it was fenced
  return history.values.text(history.failure(op).kind) == "final";
}

bool WaitsForService(const Operation& op) {
  return op.on_unmet != OnUnmet::kRefuse && !op.impatient && op.function != Function::kFollow &&
         op.function != Function::kObserve;
}

void ErrorTally::Add(Position at) {
  const Operation& op = history_.operations[at];
  ++operations_;
  if (op.ok() || (op.outcome == Outcome::kFail && IsAboutData(history_, op))) return;
  if (IsShortTimeout(history_, op)) {
    ++short_timeouts_;
    if (example_ == kNowhere) example_ = at;
    return;
  }
  ++errors_;
  example_ = at;
}

std::uint64_t ErrorTally::errors() const {
  const bool are_many =
      static_cast<double>(short_timeouts_) > kMostShortTimeouts * static_cast<double>(operations_);
  return errors_ + (are_many ? short_timeouts_ : 0);
}

bool ErrorTally::Exceeds(double rate) const {
  return errors() >= kFewestErrors &&
         static_cast<double>(errors()) > rate * static_cast<double>(operations_);
}

std::string ErrorTally::DescribeExample() const {
  const Operation& op = history_.operations[example_];
  return Called(history_, op) + " (" + PlainText(history_.values, history_.failure(op).code) + ")";
}

}  // namespace quorate::check
