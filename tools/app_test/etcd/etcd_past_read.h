// Makes the etcd port answer a read as a lagging node would.
#pragma once

#include <string>
#include <string_view>

#include "client/testing/faults/calls.h"
#include "client/testing/relay/http_relay.h"
#include "tools/app_test/etcd/etcd_encoding.h"

namespace quorate::tools::app_test {

// The text of the level that the request's metadata chooses, if any.
std::string RequestedLevel(const testing::internal::HttpMessage& request);
// Unlike the revision of a range, the level also applies to a transaction's comparisons.
void RequestPastState(const testing::internal::PastState& state,
                      testing::internal::HttpMessage& request);
// Presents `state` as the node's current one. `level` is that of the original request.
void PresentAsCurrent(const testing::internal::PastState& state, const EtcdEncoding& encoding,
                      std::string_view level, testing::internal::HttpMessage& response);

}  // namespace quorate::tools::app_test
