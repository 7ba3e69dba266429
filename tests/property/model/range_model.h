// Range transactions, written from the wire contract and without the product's code.
#pragma once

#include "client/proto/wire.pb.h"
#include "tests/property/model/key_model.h"

namespace quorate::property {

// Executes the transaction on `keys`, and sets `outcome`, `have` and `result` in `answer`.
void ExecuteOnRanges(const wire::RangeTransaction& transaction, const WriteContext& context,
                     Keys& keys, storage::Applied& answer);

}  // namespace quorate::property
