#include "tools/app_test/etcd/etcd_past_read.h"

#include "client/testing/relay/rest_calls.h"

namespace quorate::tools::app_test {

using testing::internal::HttpMessage;
using testing::internal::PastState;

std::string RequestedLevel(const HttpMessage& request) {
  const std::string level = request.Header("quorate-read");
  return level.empty() ? request.Header("grpc-metadata-quorate-read") : level;
}

void RequestPastState(const PastState& state, HttpMessage& request) {
  request.SetHeader("quorate-read", "as-of:" + std::to_string(state.index));
}

void PresentAsCurrent(const PastState& state, const EtcdEncoding& encoding, std::string_view level,
                      HttpMessage& response) {
  encoding.LowerRevisions(response.body, state.index);
  if (level.empty()) {  // only a request with a level gets a certificate
    std::erase_if(response.headers,
                  [](const auto& header) { return header.first.starts_with("quorate-"); });
    return;
  }
  ImitateFollower(state, response);
  response.SetHeader("quorate-applied-index", std::to_string(state.index));
}

}  // namespace quorate::tools::app_test
