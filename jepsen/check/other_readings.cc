#include "jepsen/check/other_readings.h"

#include <algorithm>
#include <chrono>
#include <format>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "jepsen/check/black_box.h"
#include "jepsen/check/history/empty_values.h"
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
    if (IsReadStep(values, step)) observed.push_back(values.item(step, 2));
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

std::vector<Operation> OperationsOf(const History& history, const Violation& violation) {
  const std::unordered_set<std::uint64_t> involved(violation.operations.begin(),
                                                   violation.operations.end());
  std::vector<Operation> operations;
  for (const Operation& op : history.operations) {
    if (involved.contains(op.number)) operations.push_back(op);
  }
  return operations;
}

// The operations of a violation may have seen the real initial value.
std::vector<Value> AlternativesIfInvalid(const History& history, const Violation& violation) {
  std::vector<Value> alternatives;
  for (const Operation& op : OperationsOf(history, violation)) {
    for (const Value value : ObservedValues(history.values, op)) {
      const bool is_new = value != history.initial && std::ranges::count(alternatives, value) == 0;
      if (!is_new || history.values.kind(value) == ValueTable::Kind::kList) continue;
      alternatives.push_back(value);
      if (alternatives.size() == kMaxAlternatives) return alternatives;
    }
  }
  return alternatives;
}

// Searches `operations` in the place of the history's own.
SearchResult SearchInstead(std::vector<Operation> operations, History& history,
                           const CheckOptions& options) {
  history.operations.swap(operations);
  const SearchResult result = SearchWithoutExplaining(history, options);
  history.operations.swap(operations);
  return result;
}

std::string OtherOutcome(Verdict verdict) {
  if (verdict == Verdict::kUnknown) return "it may differ";
  return verdict == Verdict::kValid ? "the history is valid" : "the history is invalid";
}

// `other` is unknown if the repeated search reached its limit.
std::string ReliesOn(const std::string& what, Verdict other) {
  return (other == Verdict::kUnknown ? "the verdict may rely on " : "the verdict relies on ") +
         what;
}

void NoteInitialValue(History& history, const CheckOptions& options, Report& report) {
  if (options.read.initial) return;
  if (history.model != Model::kRegister && history.model != Model::kMultiRegister) return;
  const auto show = [&](Value value) {
    return value == kNil ? std::string("nil") : PlainText(history.values, value);
  };
  const std::vector<Value> alternatives =
      report.violations.empty() ? AlternativesIfValid(history)
                                : AlternativesIfInvalid(history, report.violations.front());
  for (const Value alternative : alternatives) {
    const Value assumed = std::exchange(history.initial, alternative);
    const Verdict verdict = SearchWithoutExplaining(history, options).verdict;
    history.initial = assumed;
    if (verdict == report.verdict()) continue;
    report.AddCaveat("the verdict assumes that registers start at " + show(assumed),
                     ". With --init " + show(alternative) + ", " + OtherOutcome(verdict));
    return;
  }
}

// The keys for which a skipped read of nil could matter. If objects start absent, a read that began
// before any other operation on its key had succeeded can always come first.
std::unordered_set<Value> KeysWithDoubtfulNilReads(const History& history, bool starts_absent) {
  std::unordered_map<Value, Time> first_success;
  for (const Operation& op : history.operations) {
    if (!op.ok() || history.IsSkippedNilRead(op)) continue;
    Time& first = first_success.try_emplace(op.key, op.returned).first->second;
    first = std::min(first, op.returned);
  }
  std::unordered_set<Value> keys;
  for (const Operation& op : history.operations) {
    if (!history.IsSkippedNilRead(op)) continue;
    const auto first = first_success.find(op.key);
    const bool is_late = first != first_success.end() && first->second < op.invoked;
    if (is_late || !starts_absent) keys.insert(op.key);
  }
  return keys;
}

// A skipped read can only have made the history valid.
void NoteNilReads(History& history, const CheckOptions& options, Report& report) {
  const auto is_skipped = [&](const Operation& op) { return history.IsSkippedNilRead(op); };
  if (report.verdict() != Verdict::kValid) return;
  if (std::ranges::none_of(history.operations, is_skipped)) return;
  const Value initial = options.read.initial ? history.initial : kNil;
  const bool by_key = IsByKey(history.model);
  const std::unordered_set<Value> keys =
      KeysWithDoubtfulNilReads(history, initial == kNil && by_key);
  std::vector<Operation> doubtful;
  for (const Operation& op : history.operations) {
    if (!by_key || keys.contains(op.key)) doubtful.push_back(op);
  }
  const Value assumed = std::exchange(history.initial, initial);
  history.nil_reads_are_unknown = false;
  const SearchResult result = SearchInstead(std::move(doubtful), history, options);
  history.nil_reads_are_unknown = true;
  history.initial = assumed;
  if (result.verdict == Verdict::kValid) return;
  // The search may stop before the read, where it looks ahead.
  const auto read = std::ranges::find_if(history.operations, [&](const Operation& op) {
    return result.stuck && is_skipped(op) && op.key == result.stuck->key &&
           op.returned >= result.stuck->returned;
  });
  const std::string example =
      read == history.operations.end() ? "" : ", such as the " + Called(history, *read);
  report.AddCaveat(ReliesOn("skipping reads of nil", result.verdict),
                   example + ". With --nil-is-absent, " + OtherOutcome(result.verdict));
}

void NoteEmptyValues(History& history, const CheckOptions& options, Report& report) {
  if (!FindEmptyValueUse(history).may_matter()) return;
  const bool differs = history.empty_differs_from_absent;
  // Telling the two apart can only make a history invalid.
  if (differs == (report.verdict() == Verdict::kValid)) return;
  const Value assumed = history.initial;
  if (!options.read.initial) history.initial = kNil;
  history.empty_differs_from_absent = !differs;
  const Verdict verdict = SearchWithoutExplaining(history, options).verdict;
  history.empty_differs_from_absent = differs;
  history.initial = assumed;
  if (verdict == report.verdict()) return;
  report.AddCaveat(std::format("the verdict assumes that an empty value {} an absent key",
                               differs ? "differs from" : "equals"),
                   ". Otherwise, " + OtherOutcome(verdict));
}

// Only the logs of 2014 say that a failed cas compared unequal.
void NoteFailedComparisons(History& history, const CheckOptions& options, Report& report) {
  if (report.violations.empty()) return;
  const std::vector<Operation> involved = OperationsOf(history, report.violations.front());
  if (std::ranges::none_of(involved, &Operation::compared_unequal)) return;
  std::vector<Operation> others = history.operations;
  std::erase_if(others, [](const Operation& op) { return op.compared_unequal; });
  const Verdict verdict = SearchInstead(std::move(others), history, options).verdict;
  if (verdict == report.verdict()) return;
  report.AddCaveat("the verdict assumes that each failed cas found another value",
                   ". Without them, " + OtherOutcome(verdict));
}

void NoteOtherOrder(History& history, const CheckOptions& options, Report& report) {
  if (history.other_order.empty()) return;
  std::vector<Operation> moved = history.operations;
  MoveEvents(moved, history.other_order);
  const Verdict verdict = SearchInstead(std::move(moved), history, options).verdict;
  if (verdict == report.verdict()) return;
  if (history.is_ordered_by_time) {
    report.notes.push_back(
        "the verdict assumes that all times come from one clock. In the order of the lines, " +
        OtherOutcome(verdict));
  } else {
    report.AddCaveat(ReliesOn("ignoring times that go back", verdict),
                     ". In the order of the times, " + OtherOutcome(verdict));
  }
}

}  // namespace

void NoteOtherReadings(History& history, const CheckOptions& options, Report& report) {
  if (history.format != Format::kEvents || report.verdict() == Verdict::kUnknown) return;
  CheckOptions limited = options;
  limited.time_limit = std::min(options.time_limit, kTimePerAlternative);
  NoteInitialValue(history, limited, report);
  NoteNilReads(history, limited, report);
  NoteEmptyValues(history, limited, report);
  NoteFailedComparisons(history, limited, report);
  NoteOtherOrder(history, limited, report);
}

}  // namespace quorate::check
