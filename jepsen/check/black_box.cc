#include "jepsen/check/black_box.h"

#include <algorithm>
#include <unordered_map>
#include <utility>

#include "jepsen/check/isolation/anomalies.h"
#include "jepsen/check/isolation/serial_order.h"
#include "jepsen/check/invariants/findings.h"
#include "jepsen/check/linearizability/growing_set.h"
#include "jepsen/check/history/sentence.h"
#include "jepsen/check/linearizability/possible_values.h"
#include "jepsen/check/linearizability/shrink.h"
#include "jepsen/check/linearizability/stale_read.h"

namespace quorate::check {
namespace {

constexpr std::chrono::milliseconds kShrinkTime{250};
constexpr std::chrono::milliseconds kPossibleValuesTime{100};
constexpr std::chrono::milliseconds kFirstTurn{20};

struct Partition {
  Value key = kNil;
  std::vector<Operation> operations;
};

// In the order in which the keys first occur.
std::vector<Partition> Partitions(const History& history) {
  std::vector<Partition> partitions;
  std::unordered_map<Value, std::size_t> of_key;
  for (const Operation& op : history.operations) {
    if (!TakesPart(op) || (op.is_read() && op.level != Level::kStrong) ||
        op.on_unmet == OnUnmet::kServe || op.function == Function::kUse ||
        history.IsSkippedNilRead(op) || (op.is_read() && !op.has_result)) {
      continue;
    }
    const Value key = IsByKey(history.model) ? op.key : kNil;
    const auto [at, is_new] = of_key.try_emplace(key, partitions.size());
    if (is_new) partitions.push_back({key, {}});
    Operation& added = partitions[at->second].operations.emplace_back(op);
    if (op.outcome == Outcome::kInfo) added.returned = kNever;
  }
  return partitions;
}

// Shrinking turns some cas operations into writes, but an explanation must describe the real ones.
void RestoreFunctions(const std::vector<Operation>& all, std::vector<Operation>& small) {
  std::unordered_map<std::uint64_t, Operation*> writes;
  for (Operation& op : small) {
    if (op.function == Function::kWrite) writes.emplace(op.number, &op);
  }
  for (const Operation& op : all) {
    const auto write = writes.find(op.number);
    if (write == writes.end()) continue;
    write->second->function = op.function;
    write->second->value = op.value;
  }
}

Violation Explain(History& history, Stepper& stepper, const Partition& partition,
                  std::size_t stuck_at) {
  const Budget budget = Budget::ForCpuTime(kShrinkTime);
  std::vector<Operation> small =
      Shrink(stepper, history.values, partition.operations, stuck_at, budget);
  RestoreFunctions(partition.operations, small);
  // What is left ends with the return that no order reaches.
  const auto last = std::max_element(small.begin(), small.end(), [](const auto& a, const auto& b) {
    return (a.returned == kNever ? -1 : a.returned) < (b.returned == kNever ? -1 : b.returned);
  });
  const Operation& stuck = *last;
  Violation violation;
  violation.checker = "linearizable";
  violation.at = stuck.invoked;
  if (partition.key != kNil) violation.key = PlainText(history.values, partition.key);
  violation.operations.push_back(stuck.number);
  for (const Operation& op : small) {
    if (&op != &stuck) violation.operations.push_back(op.number);
  }
  if (auto stale = DescribeStaleRead(history, small, stuck)) {
    violation.cause = kStaleRead;
    violation.sentence = std::move(*stale);
    return violation;
  }
  std::string& text = violation.sentence;
  text = Describe(history, stuck) + ", which no order of the operations explains";
  const std::string possible = DescribePossibleValues(
      history, stepper, partition.operations, stuck, Budget::ForCpuTime(kPossibleValuesTime));
  if (!possible.empty()) text += ": the value could only have been " + possible;
  text += " (" + std::to_string(small.size()) + " of " + std::to_string(history.operations.size()) +
          " operations are enough to show this)";
  return violation;
}

Violation Explain(const History& history, const Partition& partition, SetConflict conflict) {
  Violation violation;
  violation.checker = "linearizable";
  violation.at = partition.operations[conflict.operations.front()].invoked;
  if (partition.key != kNil) violation.key = PlainText(history.values, partition.key);
  for (const std::size_t position : conflict.operations) {
    violation.operations.push_back(partition.operations[position].number);
  }
  violation.sentence = std::move(conflict.sentence);
  return violation;
}

struct Decision {
  Verdict verdict = Verdict::kValid;
  std::size_t configurations = 0;
  std::size_t stuck_at = 0;  // if invalid
  std::optional<SetConflict> conflict;
};

Decision ToDecision(SerialOrderResult found) {
  if (found.verdict != Verdict::kInvalid) return {found.verdict, found.placements, 0, {}};
  const std::vector<std::uint32_t>& proof = found.conflict.transactions;
  return {found.verdict, found.placements, proof.front(),
          SetConflict{{proof.begin(), proof.end()}, std::move(found.conflict.sentence)}};
}

Decision Decide(History& history, Stepper& stepper, const Partition& partition,
                const Budget& budget) {
  if (history.model == Model::kSet) {
    auto conflict = FindSetConflict(history, partition.operations);
    if (!conflict) return {};
    const std::size_t first = conflict->operations.front();
    return {Verdict::kInvalid, 0, first, std::move(conflict)};
  }
  if (history.model == Model::kMultiRegister) {
    auto found = FindSerialOrder(history, partition.operations, budget);
    if (found) return ToDecision(std::move(*found));
  }
  const Linearization found = Linearize(stepper, history.values, partition.operations, budget);
  return {found.verdict, found.configurations, found.stuck_at, {}};
}

struct Outcomes {
  std::size_t configurations = 0;
  std::size_t undecided = 0;
  std::optional<Partition> violated;
  Decision decision;  // of `violated`
};

// Until the first violation. In turns that get longer: an object that is hard to decide must not
// keep the next one from showing its violation at once.
Outcomes DecideAll(History& history, Stepper& stepper, std::vector<Partition> open,
                   const CheckOptions& options) {
  const Budget all = Budget::For(options.time_limit, options.memory_limit);
  Outcomes found;
  for (auto turn = kFirstTurn; !open.empty(); turn *= 8) {
    std::vector<Partition> again;
    for (Partition& partition : open) {
      Budget budget = Budget::For(turn, options.memory_limit);
      // Each turn restarts the search, which is only worthwhile while other objects wait.
      budget.deadline = open.size() == 1 ? all.deadline : std::min(budget.deadline, all.deadline);
      Decision decision = Decide(history, stepper, partition, budget);
      found.configurations += decision.configurations;
      if (decision.verdict == Verdict::kInvalid) {
        found.violated = std::move(partition);
        found.decision = std::move(decision);
        return found;
      }
      if (decision.verdict != Verdict::kUnknown) continue;
      // What ended early was out of memory, or out of all time.
      const auto now = std::chrono::steady_clock::now();
      if (now < budget.deadline || now >= all.deadline) {
        ++found.undecided;
      } else {
        again.push_back(std::move(partition));
      }
    }
    open = std::move(again);
  }
  return found;
}

}  // namespace

SearchResult SearchWithoutExplaining(History& history, const CheckOptions& options) {
  if (history.model == Model::kMultiRegister && FindAnomaly(history)) {
    return {Verdict::kInvalid, {}};
  }
  Stepper stepper(history);
  const Outcomes found = DecideAll(history, stepper, Partitions(history), options);
  if (!found.violated) return {found.undecided > 0 ? Verdict::kUnknown : Verdict::kValid, {}};
  return {Verdict::kInvalid, found.violated->operations[found.decision.stuck_at]};
}

void CheckBlackBox(History& history, const CheckOptions& options, Report& report) {
  Stepper stepper(history);
  CheckerResult result;
  result.name = "linearizable";
  const auto begun = std::chrono::steady_clock::now();
  std::vector<Partition> partitions = Partitions(history);
  const std::size_t objects = partitions.size();
  for (const Partition& partition : partitions) result.checked += partition.operations.size();
  Outcomes found;
  std::optional<Violation> violation;
  if (history.model == Model::kMultiRegister) violation = FindAnomaly(history);
  if (!violation) found = DecideAll(history, stepper, std::move(partitions), options);
  if (found.violated) {
    violation = found.decision.conflict
                    ? Explain(history, *found.violated, std::move(*found.decision.conflict))
                    : Explain(history, stepper, *found.violated, found.decision.stuck_at);
  }
  result.detail = std::to_string(objects) + " objects, " + std::to_string(found.configurations) +
                  " configurations";
  const auto skipped = std::ranges::count_if(
      history.operations, [&](const Operation& op) { return history.IsSkippedNilRead(op); });
  if (skipped > 0) result.detail += "; skipped reads of nil: " + std::to_string(skipped);
  if (violation) {
    result.verdict = Verdict::kInvalid;
    result.found = 1;
    report.violations.push_back(std::move(*violation));
  } else if (found.undecided > 0) {
    result.verdict = Verdict::kUnknown;
    result.detail += "; " + std::to_string(found.undecided) +
                     " not decided within the limits: raise --time-limit or --memory-limit";
  }
  result.took_ms = MillisecondsSince(begun);
  report.checkers.push_back(std::move(result));
}

}  // namespace quorate::check
