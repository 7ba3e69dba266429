#include "jepsen/check/linearizability/possible_values.h"

#include <algorithm>
#include <limits>
#include <set>

#include "jepsen/check/linearizability/shrink.h"

namespace quorate::check {
namespace {

constexpr std::size_t kMaxShownValues = 5;

bool IsRegister(const History& history, const std::vector<Operation>& operations) {
  return history.model == Model::kRegister ||
         (history.model == Model::kKv &&
          std::ranges::count(operations, Function::kAppend, &Operation::function) == 0);
}

// The values that were not certainly overwritten when `stuck` began.
std::set<Value> CandidateValues(const History& history, const std::vector<Operation>& others,
                                const Operation& stuck) {
  constexpr Time kBeginning = std::numeric_limits<Time>::min();
  Time last_write = kBeginning;
  for (const Operation& op : others) {
    if (op.only_observes() || op.returned >= stuck.invoked) continue;
    last_write = std::max(last_write, op.invoked);
  }
  std::set<Value> values;
  if (last_write == kBeginning) values.insert(history.initial);
  for (const Operation& op : others) {
    if (!op.only_observes() && op.returned >= last_write) values.insert(Made(history.values, op));
  }
  return values;
}

// Tries a read of each candidate in the place of `stuck`.
std::vector<State> RegisterValues(const History& history, Stepper& stepper,
                                  std::vector<Operation> others, const Operation& stuck,
                                  const Budget& budget) {
  const std::set<Value> candidates = CandidateValues(history, others, stuck);
  Operation& read = others.emplace_back();
  read.invoked = stuck.invoked;
  read.returned = stuck.returned;
  read.outcome = Outcome::kOk;
  read.has_result = true;
  std::vector<State> values;
  for (const Value value : candidates) {
    if (budget.Expired()) return {};
    read.result = value;
    const Verdict verdict = Linearize(stepper, history.values, others, budget).verdict;
    if (verdict == Verdict::kValid) values.push_back(value);
    if (verdict == Verdict::kUnknown || values.size() > kMaxShownValues) return {};
  }
  return values;
}

// The only possible state, if all changes ran one after the other and ended before `stuck` began.
std::vector<State> SequentialState(Stepper& stepper, std::vector<Operation> others,
                                   const Operation& stuck, const Budget& budget) {
  std::erase_if(others, [](const Operation& op) { return op.only_observes(); });
  std::ranges::sort(others, {}, &Operation::invoked);
  State state = stepper.Initial();
  for (std::size_t i = 0; i < others.size(); ++i) {
    const Operation& following = i + 1 < others.size() ? others[i + 1] : stuck;
    if (others[i].returned >= following.invoked || budget.Expired()) return {};
    const auto next = stepper.Step(state, others[i]);
    if (!next) return {};
    state = *next;
  }
  return {state};
}

}  // namespace

std::string DescribePossibleValues(const History& history, Stepper& stepper,
                                   const std::vector<Operation>& operations, const Operation& stuck,
                                   const Budget& budget) {
  // The states of these models are encodings, and the elements of a queue are separate objects.
  if (history.model == Model::kBank || history.model == Model::kMultiRegister ||
      history.model == Model::kQueue) {
    return {};
  }
  std::vector<Operation> others = KnownAt(operations, stuck.returned);
  std::erase_if(others, [&](const Operation& op) {
    return op.number == stuck.number && op.result == stuck.result;
  });
  const bool was_changed = !std::ranges::all_of(others, &Operation::only_observes);
  const std::vector<State> states =
      IsRegister(history, operations)
          ? RegisterValues(history, stepper, std::move(others), stuck, budget)
          : SequentialState(stepper, std::move(others), stuck, budget);
  std::string text;
  for (std::size_t i = 0; i < states.size(); ++i) {
    if (i > 0) text += i + 1 == states.size() ? " or " : ", ";
    text += stepper.Show(states[i]);
  }
  return text.empty() || was_changed ? text : "the initial one, " + text;
}

}  // namespace quorate::check
