// The parts of Client::DeleteAll(), for the command line and the gateways.
#pragma once

#include <cstdint>

#include "quorate/client.h"

namespace quorate::internal {

// Deletes the whole range if it fits one range transaction, and otherwise its first `max_keys`
// keys. Each further step is a DeleteRange() with IdempotencyKeyOfStep(), from 1.
Result<DeleteRangeReply> DeleteWholeOrFirstStep(Client& client, const Range& range,
                                                std::uint32_t max_keys, const WriteOptions& o);

// Like AsyncDeleteAll(), for a range that is known to exceed one range transaction.
void AsyncDeleteInSteps(Client& client, const Range& range, const WriteOptions& o,
                        Handler<DeleteRangeReply> done);

}  // namespace quorate::internal
