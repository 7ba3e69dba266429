// The transactions of `quorate txn` and /v1/txn. Their input runs as a Transaction if that can
// express it, and otherwise as a RangeTransaction.
#pragma once

#include <cstddef>
#include <string_view>
#include <variant>
#include <vector>

#include "client/common/parse.h"
#include "quorate/client.h"
#include "src/format/replies.h"

namespace quorate {

using AnyCompare = std::variant<Compare, RangeCompare>;
using AnyOperation = std::variant<Change, RangeOperation>;
using AnyTransaction = std::variant<Transaction, RangeTransaction>;

// The parsed input, in which parts of both kinds may be mixed.
struct TransactionParts {
  std::vector<AnyCompare> when{};
  std::vector<AnyOperation> then{};
  std::vector<AnyOperation> otherwise{};
};

RangeTransaction ToRangeTransaction(TransactionParts parts);
// Returns a RangeTransaction if a part needs one, or if `range` is set.
AnyTransaction ChooseTransaction(TransactionParts parts, bool range);
// Returns a Change if the put has no option that needs a range transaction.
AnyOperation SimplestPut(RangePut put);

// Accepts key, value, index, version and create-revision, which may also have an underscore.
Parsed<SortBy> ParseSortBy(std::string_view text);

// Adds succeeded, and the results of the branch that was executed.
void AddTransactionResults(Json& json, const RangeTransaction& transaction,
                           const RangeTransactionReply& reply);

}  // namespace quorate
