// Rejects requests with far too many parts before they are parsed. Thread-safe.
#pragma once

#include <cstddef>
#include <expected>
#include <string_view>

#include "src/etcd_api/rpc/status.h"

namespace quorate::etcd_api {

// Returns the number of comparisons and operations of a Txn, or of filters of a Watch. No other
// request has a list. `method` is a name without its service.
//
// It also rejects every encoding that wire::FieldCursor and the parser would read differently.
std::expected<std::size_t, Status> CountParts(std::string_view method, std::string_view request);

}  // namespace quorate::etcd_api
