// The parts of Client::DeleteAll(), for the command line and the gateways.
#pragma once

#include <cstdint>

#include "quorate/client.h"

namespace quorate::internal {

// Such bounds are a mistake. A range delete rejects them, but a transaction sees an empty range.
inline bool IsInverted(const Range& range) {
  return !range.last.empty() && range.first > range.last;
}

// Deletes the whole range if one transaction can, within kMaxAtomicDeleteBytes, and otherwise its
// first `max_keys` keys. Each further step is a DeleteRange() with IdempotencyKeyOfStep(), from 1.
Result<DeleteRangeReply> DeleteWholeOrFirstStep(Client& client, const Range& range,
                                                std::uint32_t max_keys, const WriteOptions& o);

// Like AsyncDeleteAll(), for a range that is known to exceed one range transaction.
void AsyncDeleteInSteps(Client& client, const Range& range, const WriteOptions& o,
                        Handler<DeleteRangeReply> done);

}  // namespace quorate::internal
