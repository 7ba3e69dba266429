#include "src/etcd_api/api.h"

#include <string>
#include <utility>

#include "src/etcd_api/call_plan.h"
#include "src/etcd_api/dispatcher.h"
#include "src/etcd_api/json/routes.h"
#include "src/etcd_api/json/serve_json.h"
#include "src/etcd_api/scrapes.h"
#include "src/gateway/message/replies.h"

namespace quorate {
namespace etcd_api {
namespace {

constexpr const char* kOnlyLocalCallers =
    "this port accepts only local callers. Give --etcd-addr an address that other machines reach";

// The body has the format of the JSON API's errors.
HttpReply RejectionReply(unsigned http_status, Code code, const char* text) {
  const Status status = OwnError(code, text);
  Json json;
  json["error"] = status.message;
  json["code"] = static_cast<int>(code);
  json["message"] = status.message;
  return gateway::JsonReply(json, http_status);
}

Validation<const char*> ValidateJsonCaller(const HttpRequest& request,
                                           const gateway::AccessRules& rules) {
  if (!gateway::IsAllowedAddress(request.remote_address, rules)) {
    return std::unexpected(kOnlyLocalCallers);
  }
  if (Probes::Owns(request.path()) || request.path() == "/metrics") return {};
  if (auto valid = gateway::ValidateHostHeader(request, rules); !valid) return valid;
  if (gateway::IsCrossOrigin(request)) {
    return std::unexpected("cross-origin requests are not allowed");
  }
  return {};
}

}  // namespace
}  // namespace etcd_api

EtcdApi::EtcdApi(const etcd_api::Node& node, gateway::AccessRules access_rules,
                 std::size_t max_clients, etcd_api::CallCounters& counters)
    : node_(node),
      access_rules_(std::move(access_rules)),
      dispatcher_(std::make_unique<etcd_api::Dispatcher>(node, max_clients, counters,
                                                         access_rules_.has_users)),
      scrapes_(std::make_unique<etcd_api::Scrapes>(node, dispatcher_->lanes())) {}

EtcdApi::~EtcdApi() = default;

// The host is not checked. A browser cannot make a gRPC call, and etcd's clients put names such as
// "etcd-endpoints" into :authority.
void EtcdApi::Start(const std::shared_ptr<etcd_api::Call>& call) {
  if (gateway::IsAllowedAddress(call->request().remote_address, access_rules_)) {
    return dispatcher_->Start(call);
  }
  dispatcher_->Reject(
      call, etcd_api::OwnError(etcd_api::Code::kPermissionDenied, etcd_api::kOnlyLocalCallers));
}

Validation<HttpReply> EtcdApi::ValidateCaller(const HttpRequest& request) const {
  const auto valid = etcd_api::ValidateJsonCaller(request, access_rules_);
  if (valid) return {};
  return std::unexpected(
      etcd_api::RejectionReply(403, etcd_api::Code::kPermissionDenied, valid.error()));
}

bool EtcdApi::IsLongRunning(const HttpRequest& request) {
  return etcd_api::IsLongRunningPath(request.path());
}

bool EtcdApi::IsUrgent(const HttpRequest& request) {
  const std::string_view path = request.path();
  const etcd_api::json::Route* route = etcd_api::json::FindRoute(path);
  return etcd_api::Probes::Owns(path) ||
         etcd_api::IsUrgentMethod(route != nullptr ? route->method : path);
}

void EtcdApi::DrainWatches() {
  dispatcher_->DrainWatches();
}

bool EtcdApi::IsWatch(const HttpRequest& request) {
  const etcd_api::json::Route* route = etcd_api::json::FindRoute(request.path());
  return (route != nullptr ? route->method : request.path()) == "/etcdserverpb.Watch/Watch";
}

void EtcdApi::Handle(const HttpRequest& request, HttpReplyCallback respond) {
  if (auto valid = ValidateCaller(request); !valid) return respond(std::move(valid.error()));
  if (etcd_api::Probes::Owns(request.path())) {
    return dispatcher_->probes().Serve(request, std::move(respond));
  }
  if (request.path() == "/metrics") return scrapes_->Serve(request, std::move(respond));
  if (!etcd_api::IsJsonPath(request.path())) {
    return respond(etcd_api::RejectionReply(
        404, etcd_api::Code::kNotFound,
        "unknown path. This port serves /v3/, /version, /health and /metrics"));
  }
  // A long-running request may be abandoned, and is then no longer valid.
  const bool takes_turn = request.body.size() > gateway::kMaxSmallWeight && !IsLongRunning(request);
  if (!takes_turn) return ServeJson(request, std::move(respond));
  const auto has_left = std::make_shared<bool>(false);
  request.on_abandoned = [has_left] { *has_left = true; };
  dispatcher_->lanes().Convert(
      request.sender(), request.body.size(),
      [this, &request, has_left, since = Waits::Clock::now(), respond = std::move(respond)] {
        if (*has_left) {
          return respond(
              etcd_api::RejectionReply(408, etcd_api::Code::kCancelled, "the client has left"));
        }
        request.waits.queue += Waits::Clock::now() - since;
        ServeJson(request, respond);
      });
}

void EtcdApi::ServeJson(const HttpRequest& request, HttpReplyCallback respond) {
  etcd_api::ServeJson(node_.loop, request, std::move(respond),
                      [this](const std::shared_ptr<etcd_api::Call>& call) { Start(call); });
}

}  // namespace quorate
