#include "jepsen/workload/forms/transactions.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace quorate::workload {
namespace {

Relation Negated(Relation relation) {
  switch (relation) {
    case Relation::kEqual:
      return Relation::kNotEqual;
    case Relation::kNotEqual:
      return Relation::kEqual;
    case Relation::kLess:
      return Relation::kGreaterOrEqual;
    case Relation::kGreater:
      return Relation::kLessOrEqual;
    case Relation::kLessOrEqual:
      return Relation::kGreater;
    case Relation::kGreaterOrEqual:
      break;
  }
  return Relation::kLess;
}

template <typename AnyTransaction>
void SwapBranches(AnyTransaction& transaction) {
  transaction.when.at(0).relation = Negated(transaction.when.at(0).relation);
  transaction.then.swap(transaction.otherwise);
}

RangeOperation OnKeyOrRange(Variety& variety, const Change& change) {
  if (variety.Of(0.5)) {
    if (change.kind == Change::Kind::kDelete) return RangeDelete{.keys = Range::Key(change.key)};
    if (change.kind == Change::Kind::kGet) return RangeRead{.keys = Range::Key(change.key)};
  }
  return change;
}

ChangeResult ResultOfChange(const Change& change, const RangeResult& result) {
  ChangeResult flat{.found = result.count > 0};
  if (change.kind == Change::Kind::kIncrement) flat.value = std::to_string(result.number);
  if (!result.items.empty()) {
    flat.value = result.items.front().value;
    flat.revision = result.items.front().revision;
  }
  return flat;
}

}  // namespace

Compare AlwaysTrue(Variety& variety, const std::string& key) {
  if (variety.Of(0.5)) return Compare::Value(key, Relation::kNotEqual, "never written");
  return Compare::Revision(key, Relation::kGreaterOrEqual, 0);
}

void Invert(Transaction& transaction) {
  SwapBranches(transaction);
}

RangeTransaction Nested(Variety& variety, const Transaction& transaction, std::uint64_t depth) {
  RangeTransaction ranges;
  if (depth == 0) {
    for (const Compare& compare : transaction.when) ranges.When(compare);
    for (const Change& one : transaction.then) ranges.Then(OnKeyOrRange(variety, one));
    for (const Change& one : transaction.otherwise) ranges.Otherwise(OnKeyOrRange(variety, one));
    return ranges;
  }
  const Change& any = (transaction.then.empty() ? transaction.otherwise : transaction.then).at(0);
  ranges.When(RangeCompare::Count(Range::Key(any.key), Relation::kLessOrEqual, 1));
  ranges.Then(Nested(variety, transaction, depth - 1));
  if (variety.Of(0.5)) SwapBranches(ranges);
  return ranges;
}

TransactionReply Flattened(const RangeTransactionReply& reply, const Transaction& transaction,
                           std::uint64_t depth) {
  TransactionReply flat{.succeeded = reply.succeeded, .write = reply.write};
  const std::vector<RangeResult>* results = &reply.results;
  for (; depth > 0 && !results->empty(); --depth) {
    flat.succeeded = results->front().succeeded;
    results = &results->front().results;
  }
  const std::vector<Change>& branch = flat.succeeded ? transaction.then : transaction.otherwise;
  for (std::size_t i = 0; i < std::min(branch.size(), results->size()); ++i) {
    flat.results.push_back(ResultOfChange(branch[i], (*results)[i]));
  }
  return flat;
}

}  // namespace quorate::workload
