// The parts of range_transaction.cc that other calls share.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/call/call.h"
#include "quorate/range_transaction.h"

namespace quorate::internal {

inline constexpr Operation kExecute{.name = "transaction", .has_plain_form = true};
inline constexpr Operation kExecuteRange{.name = "range_transaction"};
inline constexpr Operation kTransactCommit{.name = kExecuteRange.name, .is_commit = true};
// A commit without writes.
inline constexpr Operation kTransactCheck{
    .name = kExecuteRange.name, .is_commit = true, .repeatable = true};

RangeTransaction ToRangeTransaction(const Transaction& transaction);

// `operation` is one of those above.
CallPtr NewTransaction(const Operation& operation, const RangeTransaction& transaction,
                       const WriteOptions& o);

// Only the key, the value and the TTL of each put are used.
CallPtr NewBlindPuts(const std::vector<Change>& puts, const WriteOptions& o);

// The transaction of DeleteAll(), which fails with kTooLarge beyond the limits in limits.h.
CallPtr NewAtomicDelete(const Range& range, const WriteOptions& o);

// Returns nullopt if the transaction cannot be encoded. The leader checks its size.
std::optional<std::string> EncodeRangeTransaction(const RangeTransaction& transaction);

}  // namespace quorate::internal
