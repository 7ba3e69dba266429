// Describes etcd's calls to the injector, whatever their encoding.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/testing/faults/calls.h"
#include "tools/app_test/etcd/etcd_text.h"

namespace quorate::tools::app_test {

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
// Also for reads. The last two arguments are as in AnswerOfEtcdError().
faults::WriteOutcome DescribeEtcdOutcome(std::string_view method, std::string_view response,
                                         const faults::HttpMessage& trailers,
                                         std::string_view body);

// The message of an error with the status UNAVAILABLE, and its body in the JSON API.
std::string EtcdMessageOf(faults::ImitatedError error);
std::string EtcdJsonOf(faults::ImitatedError error);

}  // namespace quorate::tools::app_test
