// The effect of one put, increment, append or touch of a range transaction.
#pragma once

#include "client/proto/wire.pb.h"
#include "storage/state/commands/execute_value.h"
#include "storage/state/ranges/staged_writes.h"

namespace quorate::storage {

// Changes `key`, whose head and value are those after the transaction's earlier operations. It has
// no head afterwards if the operation is the touch of an absent key. `put` must have a valid shape
// and must outlive `key`.
Checked<> StageRangePut(const wire::RangePut& put, const MutationContext& context, StagedWrite& key,
                        wire::RangeOperationResult& result);

}  // namespace quorate::storage
