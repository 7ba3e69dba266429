#include "jepsen/check/initial_value.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "jepsen/check/black_box.h"
#include "jepsen/check/history/sentence.h"

namespace quorate::check {
namespace {

// A note must not cost much more than the verdict.
constexpr std::size_t kMaxAlternatives = 3;
constexpr std::chrono::milliseconds kTimePerAlternative{3000};

// The values that an operation has read or compared with.
std::vector<Value> ObservedValues(const ValueTable& values, const Operation& op) {
  if (op.is_read()) return {op.result};
  if (op.function == Function::kCas) return {values.item(op.value, 0)};
  std::vector<Value> observed;
  if (op.function != Function::kTransaction) return observed;
  for (const Value step : values.items(op.value)) {
    const std::string_view function = values.text(values.item(step, 0));
    if (function == ":r" || function == ":read") observed.push_back(values.item(step, 2));
  }
  return observed;
}

// A valid history may rely on a value that nobody wrote.
std::vector<Value> AlternativesIfValid(const History& history) {
  const auto observes_initial = [&](const Operation& op) {
    return std::ranges::count(ObservedValues(history.values, op), history.initial) > 0;
  };
  if (history.initial == kNil || std::ranges::none_of(history.operations, observes_initial)) {
    return {};
  }
  return {kNil};
}

// The operations of a violation may have seen the real initial value.
std::vector<Value> AlternativesIfInvalid(const History& history, const Violation& violation) {
  const std::unordered_set<std::uint64_t> involved(violation.operations.begin(),
                                                   violation.operations.end());
  std::vector<Value> alternatives;
  for (const Operation& op : history.operations) {
    if (!involved.contains(op.number)) continue;
    for (const Value value : ObservedValues(history.values, op)) {
      const bool is_new = value != history.initial && std::ranges::count(alternatives, value) == 0;
      if (!is_new || history.values.kind(value) == ValueTable::Kind::kList) continue;
      alternatives.push_back(value);
      if (alternatives.size() == kMaxAlternatives) return alternatives;
    }
  }
  return alternatives;
}

Verdict VerdictWithInitial(Value initial, History& history, CheckOptions options) {
  options.time_limit = std::min(options.time_limit, kTimePerAlternative);
  const Value assumed = std::exchange(history.initial, initial);
  Report report;
  CheckBlackBox(history, options, report);
  history.initial = assumed;
  return report.verdict();
}

std::string InitialValueNote(const History& history, Value alternative, Verdict verdict) {
  const auto show = [&](Value value) {
    return value == kNil ? std::string("nil") : PlainText(history.values, value);
  };
  const std::string note = "the verdict assumes that registers start at " + show(history.initial) +
                           ". With --init " + show(alternative) + ", ";
  if (verdict == Verdict::kUnknown) return note + "it may differ";
  return note + "the history is " + (verdict == Verdict::kValid ? "valid" : "invalid");
}

}  // namespace

void NoteAssumedInitialValue(History& history, const CheckOptions& options, Report& report) {
  if (history.format != Format::kEvents || options.read.initial) return;
  if (history.model != Model::kRegister && history.model != Model::kMultiRegister) return;
  if (report.verdict() == Verdict::kUnknown) return;
  const std::vector<Value> alternatives =
      report.violations.empty() ? AlternativesIfValid(history)
                                : AlternativesIfInvalid(history, report.violations.front());
  for (const Value alternative : alternatives) {
    const Verdict verdict = VerdictWithInitial(alternative, history, options);
    if (verdict == report.verdict()) continue;
    report.notes.push_back(InitialValueNote(history, alternative, verdict));
    return;
  }
}

}  // namespace quorate::check
