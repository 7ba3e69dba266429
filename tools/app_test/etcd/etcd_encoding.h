// Finds the messages in the bodies of one call to the etcd port, which are gRPC or JSON.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "src/etcd_api/json/routes.h"

namespace quorate::tools::app_test {

struct EtcdMessage {
  std::string bytes{};     // as they were sent
  std::string protobuf{};  // empty if they are an error, or cannot be decoded
};

class EtcdEncoding {
 public:
  static EtcdEncoding Grpc(std::string_view path);
  static EtcdEncoding Json(std::string_view http_method, std::string_view target);

  // The last part of the gRPC path. It is empty unless the call belongs to etcd's API.
  const std::string& method() const { return method_; }
  bool is_grpc() const { return is_grpc_; }
  // Whether a JSON body may hold several requests.
  bool has_request_series() const { return route_.streaming == etcd_api::Streaming::kBoth; }

  // These two remove the first message from `body`, if it is whole.
  std::optional<EtcdMessage> TakeRequest(std::string_view& body) const;
  std::optional<EtcdMessage> TakeResponse(std::string_view& body) const;
  // All messages of a response as one, in Protobuf's encoding.
  std::string MergeResponses(std::string_view body) const;
  // Changes all headers in the response to a read. JSON keeps its size, so it may be in chunks.
  void LowerRevisions(std::string& body, std::uint64_t revision) const;

 private:
  std::optional<std::string> ReadJson(std::string_view type_suffix, std::string_view& text) const;

  std::string method_;
  bool is_grpc_ = false;
  etcd_api::json::Route route_{};  // for JSON
};

// The highest revision in the headers that a piece of JSON has.
std::uint64_t RevisionInJson(std::string_view text);

}  // namespace quorate::tools::app_test
