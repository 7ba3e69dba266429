#include "jepsen/check/unchecked.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "jepsen/check/history/sentence.h"

namespace quorate::check {
namespace {

bool LacksResult(const History& history, const Operation& op) {
  if (!op.ok() || op.has_result) return false;
  if (op.function != Function::kTransaction) return op.is_read();
  return std::ranges::any_of(history.values.items(op.value),
                             [&](Value step) { return IsReadStep(history.values, step); });
}

// Returns what the model ignores of the operation, or an empty string.
std::string_view IgnoredPart(const History& history, const Operation& op) {
  if (op.outcome == Outcome::kFail) return {};
  if (LacksResult(history, op)) return "successful reads without a result were skipped";
  if (op.function == Function::kUse) return "the uses of the lock were skipped";
  if (op.function == Function::kAppend &&
      history.values.kind(op.value) != ValueTable::Kind::kText) {
    return "appended values that are not text were misread";
  }
  std::int64_t amount = 0;
  if (history.model == Model::kCounter && op.function == Function::kAdd && op.value != kNil &&
      !history.values.AsNumber(op.value, amount)) {
    return "amounts that are not integers were counted as 0";
  }
  return {};
}

// Whether the operations that `counts` accepts have more than one value of `field`.
template <typename Predicate>
bool Varies(const History& history, Value Operation::* field, Predicate counts) {
  const auto first = std::ranges::find_if(history.operations, counts);
  return std::any_of(first, history.operations.end(), [&](const Operation& op) {
    return counts(op) && op.*field != (*first).*field;
  });
}

// Money that such a transfer lost or created is part of the total that the first read shows.
bool TransfersBeforeFirstRead(const History& history) {
  Time first_read = kNever;
  for (const Operation& op : history.operations) {
    if (op.is_read() && op.ok() && op.result != kNil)
      first_read = std::min(first_read, op.returned);
  }
  return std::ranges::any_of(history.operations, [&](const Operation& op) {
    return op.function == Function::kTransfer && op.outcome != Outcome::kFail &&
           op.invoked <= first_read;
  });
}

// The models of queues do not require that a drain returns every element.
void FindElementsLeftByDrain(const History& history, std::vector<Caveat>& caveats) {
  Time last_drain = -1;
  std::map<Value, std::int64_t> taken;
  for (const Operation& op : history.operations) {
    if (op.drains) last_drain = std::max(last_drain, op.invoked);
    if (op.function == Function::kDequeue && op.ok()) ++taken[op.result];
  }
  for (const Operation& op : history.operations) {
    if (op.function != Function::kEnqueue || !op.ok() || op.returned > last_drain) continue;
    if (--taken[op.value] >= 0) continue;
    CountCaveat(caveats, "elements that are missing after a :drain were not counted as lost",
                Called(history, op));
  }
}

}  // namespace

std::vector<Caveat> FindUncheckedEvidence(const History& history) {
  std::vector<Caveat> caveats;
  bool has_drain = false;
  for (const Operation& op : history.operations) {
    has_drain = has_drain || op.drains;
    const std::string_view ignored = IgnoredPart(history, op);
    if (!ignored.empty()) CountCaveat(caveats, ignored, Called(history, op));
  }
  if (has_drain) FindElementsLeftByDrain(history, caveats);
  if (has_drain && history.model == Model::kFifoQueue) {
    CountCaveat(caveats, "the order of the elements within a :drain was ignored");
  }
  if (history.model == Model::kBank &&
      Varies(history, &Operation::key, [](const Operation& op) { return op.key != kNil; })) {
    CountCaveat(caveats, "the keys were ignored, so all operations concern one bank");
  }
  if (history.model == Model::kBank && !history.total && TransfersBeforeFirstRead(history)) {
    CountCaveat(caveats,
                "the total is unknown, so transfers before the first read were not checked");
  }
  if (history.model == Model::kLock &&
      Varies(history, &Operation::value, [](const Operation& op) { return op.acquires(); })) {
    CountCaveat(caveats, "the values of acquisitions were ignored, so they do not name locks");
  }
  return caveats;
}

}  // namespace quorate::check
