// src/http_api serves /v1/ by translating HTTP requests into calls of the client library. Reading
// order:
//
//   api.h                   this file: the entry point
//   routes.h, parsing/      paths, parameters and bodies, which openapi.json documents
//   idempotency.h           the Idempotency-Key header
//   admission.h             a request's turn and its memory (reply_timer.h reports its waits)
//   exchange.h              what the handlers know of a request (responder.h takes their reply)
//   watch_hub.h, events.h   the changes for event streams, and their format
//
// src/gateway has what it shares with the etcd API: messages, access rules, lanes and clients.
#pragma once

#include <boost/asio/io_context.hpp>
#include <cstdint>
#include <string>
#include <string_view>

#include "client/call/request_id_generator.h"
#include "client/common/validation.h"
#include "src/gateway/access/access_rules.h"
#include "src/gateway/message/credentials.h"
#include "src/gateway/message/load.h"
#include "src/gateway/message/message.h"
#include "src/gateway/reads/local_reads.h"
#include "src/gateway/sharing/lanes.h"
#include "src/http_api/exchange.h"

namespace quorate {

// Each thread of the port has one. Used only on the thread that runs `loop`, except for
// construction and destruction.
class HttpApi {
 public:
  // `cluster` says how to reach the members. Its only endpoint is this node's client port.
  // `load` must outlive the loop's handlers.
  HttpApi(boost::asio::io_context& loop, std::uint64_t node_id, const MemberOptions& cluster,
          gateway::AccessRules access_rules, HttpLoad& load);

  static bool Owns(std::string_view path) { return path == "/v1" || path.starts_with("/v1/"); }
  // True if the reply, unless it is an error, continues until the client leaves.
  static bool IsEventStream(const HttpRequest& request) { return request.path() == "/v1/watch"; }
  // True for a request that may use the memory reserve: a keep-alive, a probe or the metrics.
  static bool IsUrgent(const HttpRequest& request) {
    return !Owns(request.path()) ||
           (request.method == "PATCH" && request.path().starts_with("/v1/leases/"));
  }
  // The options with which this node connects to the members as itself.
  const MemberOptions& client_options() const { return clients_->options(); }
  const gateway::AccessRules& access_rules() const { return access_rules_; }
  const gateway::Lanes& lanes() const { return lanes_; }
  // Applies the AccessRules. The error is the 403 reply. Handle() also does this, but a server can
  // call it earlier to avoid reading the body.
  Validation<HttpReply> ValidateCaller(const HttpRequest& request) const;
  // Charges the connection to the request's user, if that is known without asking the cluster.
  void ChargeToUser(const HttpRequest& request) const;
  void Handle(const HttpRequest& request, HttpReplyCallback respond);

 private:
  // Returns nullopt if the credentials are malformed.
  std::optional<gateway::Credentials> IdentifyCaller(const HttpRequest& request) const;

  const std::uint64_t node_id_;
  HttpLoad& load_;
  const std::shared_ptr<gateway::ClientPool> clients_;
  const gateway::Lanes lanes_;
  gateway::LocalReads reads_;
  const bool supports_users_;       // otherwise, requests carry no user
  const bool ignores_credentials_;  // while access control is off, like any node without TLS
  const gateway::AccessRules access_rules_;
  internal::RequestIdGenerator request_ids_;
};

}  // namespace quorate
