// One admitted call: the caller's client, the key space and the options of the request.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "quorate/client.h"
#include "src/etcd_api/proto/etcd.pb.h"
#include "src/etcd_api/rpc/call.h"
#include "src/etcd_api/rpc/key_space.h"
#include "src/etcd_api/rpc/node.h"
#include "src/http_api/user_client.h"

namespace quorate::etcd_api {

struct Exchange {
  const Node& node;
  std::shared_ptr<Call> call;
  // Has the caller's permissions and quotas. It is shared by all calls of one user.
  std::shared_ptr<http_api::UserClient> user;
  std::shared_ptr<const KeySpace> keys;  // null for methods that do not need history
  std::string request_id;
  std::optional<Level> requested_level{};  // from the metadata `quorate-read`
  bool requires_leader = false;            // from the metadata `hasleader`

  Client& client() const { return user->client; }

  // For one native call: almost the time until the deadline, within the port's own limit.
  std::chrono::milliseconds Timeout() const;
  // The options that all native calls have in common.
  template <typename AnyOptions>
  AnyOptions options() const {
    AnyOptions options;
    options.timeout = Timeout();
    options.request_id = request_id;
    options.traceparent = call->request().Header("traceparent");
    if constexpr (requires { options.caller; }) options.caller = call->request().caller();
    return options;
  }

  void SetHeader(std::uint64_t revision, pb::ResponseHeader& header) const;
  // Adds the certificate as response metadata, if the request chose a level.
  void AddCertificate(const Certificate& certificate, const Token& token) const;

  // Each of these ends the call.
  void Reply(const google::protobuf::MessageLite& response) const;
  void Fail(const Status& status) const;
  void Fail(const Error& error) const;
};

using ExchangePtr = std::shared_ptr<const Exchange>;

}  // namespace quorate::etcd_api
