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

// Like Client::DeleteRange(), where 0 keys mean the default. With WriteOptions::return_previous, it
// deletes only as many as fit in a reply, or with an idempotency key the whole range.
DeletedBatch DeleteBatch(Client& client, const Range& range, std::uint32_t max_keys,
                         WriteOptions options);

// The batch is the whole range, unless that exceeds one range transaction.
DeletedBatch DeleteWholeOrFirstBatch(Client& client, const Range& range, WriteOptions options);

}  // namespace quorate::tools
