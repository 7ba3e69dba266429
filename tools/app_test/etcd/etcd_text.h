// Writes etcd's messages in the notation of traces. Authentication calls and metadata never appear.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "client/testing/faults/calls.h"
#include "client/testing/relay/http_relay.h"
#include "src/etcd_api/proto/etcd.pb.h"

namespace quorate::tools::app_test {

namespace faults = testing::internal;
namespace pb = etcd_api::pb;

// The node reports a message that is malformed.
template <typename Message>
Message DecodeEtcd(std::string_view bytes) {
  Message message;
  static_cast<void>(message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())));
  return message;
}

Range RangeOfEtcdKeys(const std::string& key, const std::string& range_end);

// These take the last part of the gRPC path, and a message in Protobuf's encoding.
std::string ShowEtcdRequest(std::string_view method, std::string_view request,
                            faults::RequestFacts& facts);
std::string ShowEtcdResponse(std::string_view method, std::string_view response);
// The leader in a response of Observe becomes an event.
pb::WatchResponse DecodeWatchResponse(std::string_view method, std::string_view response);

// The status is kNone for a progress report.
faults::Answer AnswerOfEtcdWatch(const pb::WatchResponse& response);
// gRPC has its error in the trailers, and JSON in the body.
faults::Answer AnswerOfEtcdError(const faults::HttpMessage& trailers, std::string_view body);

}  // namespace quorate::tools::app_test
