// What `quorate txn` and /v1/txn share: the sort orders, and the results as JSON.
#pragma once

#include <string_view>

#include "client/common/parse.h"
#include "quorate/client.h"
#include "src/format/replies.h"

namespace quorate {

// Accepts key, value, index, version and create-revision, which may also have an underscore.
Parsed<SortBy> ParseSortBy(std::string_view text);

// Adds succeeded, and the results of the branch that was executed.
void AddTransactionResults(Json& json, const RangeTransaction& transaction,
                           const RangeTransactionReply& reply);

}  // namespace quorate
