// Rewrites a transaction into others with the same effect.
#pragma once

#include <cstdint>

#include "jepsen/workload/forms/variety.h"
#include "quorate/range_transaction.h"
#include "quorate/write.h"

namespace quorate::workload {

// A comparison that holds in every state.
Compare AlwaysTrue(Variety& variety, const std::string& key);
// Negates the transaction's only comparison, and swaps its branches.
void Invert(Transaction& transaction);
// The same transaction, inside `depth` others. Each of them has it in either branch.
RangeTransaction Nested(Variety& variety, const Transaction& transaction, std::uint64_t depth);
// Converts the reply to Nested() into the reply to `transaction`.
TransactionReply Flattened(const RangeTransactionReply& reply, const Transaction& transaction,
                           std::uint64_t depth);

}  // namespace quorate::workload
