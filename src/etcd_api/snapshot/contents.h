// Translates the state of a node into the rows of etcd's buckets.
#pragma once

#include <functional>
#include <string_view>

#include "src/etcd_api/snapshot/store.h"

namespace quorate::etcd_api {

using RowSink = std::function<storage::Status(std::string_view bucket, std::string_view key,
                                              std::string_view value)>;

// The rows are those of an etcd that was compacted at the view's revision. They are not sorted.
storage::Status ExportRows(const StoreView& view, const RowSink& put);

}  // namespace quorate::etcd_api
