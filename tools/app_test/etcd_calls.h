// Describes etcd's calls to the injector, for both of their encodings.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "client/testing/faults/calls.h"
#include "src/etcd_api/proto/etcd.pb.h"

namespace quorate::tools::app_test {

namespace faults = testing::internal;
namespace pb = etcd_api::pb;

// `method` is the last part of a gRPC path, and `message` the encoded request. Returns nullopt if
// the call writes no key or lease.
std::optional<faults::WriteCall> DescribeEtcdWrite(std::string client, std::string_view method,
                                                   std::string_view message);
faults::ReadCall DescribeEtcdRange(std::string client, const pb::RangeRequest& range);

// `revision` is 0 for an error.
faults::WriteOutcome DescribeEtcdOutcome(std::uint64_t revision, bool succeeded);
// `first_value` is absent if no key was returned.
std::string DescribeEtcdResult(std::uint64_t revision, std::optional<std::string_view> first_value);

}  // namespace quorate::tools::app_test
