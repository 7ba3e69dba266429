// Describes etcd's calls to the injector, whatever their encoding.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/testing/faults/calls.h"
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

struct EtcdRequest {
  std::string client;
  std::string method;   // the last part of its gRPC path
  std::string message;  // in Protobuf's encoding

  faults::CallText Text(std::string key = "") const;
};

// Each returns nullopt for a request of another kind. `level` is the metadata `quorate-read`.
std::optional<faults::WriteCall> DescribeEtcdWrite(const EtcdRequest& request);
std::optional<faults::ReadCall> DescribeEtcdRead(const EtcdRequest& request,
                                                 std::string_view level);
std::optional<faults::CallText> DescribeEtcdWatch(const EtcdRequest& request);

// These take a response in Protobuf's encoding, which is empty after an error.
std::uint64_t RevisionOfResponse(std::string_view method, std::string_view response);
faults::WriteOutcome DescribeEtcdOutcome(std::string_view method, std::string_view response);
std::string DescribeEtcdResult(std::string_view method, std::string_view response);

}  // namespace quorate::tools::app_test
