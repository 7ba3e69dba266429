// Deletes the first keys of a range atomically.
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

// Like Client::DeleteRange(), but also returns the records. It deletes only as many as fit in a
// reply. With an idempotency key, the batch is the whole range.
DeletedBatch DeleteAndReturnBatch(Client& client, const Range& range, std::uint32_t max_keys,
                                  const WriteOptions& options);

}  // namespace quorate::tools
