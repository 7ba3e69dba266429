// Deletes a range, or its first keys, atomically.
#pragma once

#include <cstdint>
#include <vector>

#include "quorate/client.h"

namespace quorate::tools {

struct DeletedBatch {
  Result<DeleteRangeReply> reply;
  // The deleted records. If the outcome is unknown, they are those that were read just before.
  std::vector<Item> previous{};
};

// Like Client::DeleteRange(). With WriteOptions::return_previous, it deletes only as many keys as
// fit in a reply, or with an idempotency key the whole range.
DeletedBatch DeleteBatch(Client& client, const Range& range, std::uint32_t max_keys,
                         WriteOptions options);

// Like Client::DeleteAll(). With WriteOptions::return_previous, the records must fit in a reply.
DeletedBatch DeleteWholeRange(Client& client, const Range& range, WriteOptions options);

}  // namespace quorate::tools
