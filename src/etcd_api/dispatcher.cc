#include "src/etcd_api/dispatcher.h"

#include <random>
#include <string_view>
#include <utility>

#include "src/etcd_api/auth/policy_service.h"
#include "src/etcd_api/auth/service.h"
#include "src/etcd_api/cluster/service.h"
#include "src/etcd_api/concurrency/service.h"
#include "src/etcd_api/kv/service.h"
#include "src/etcd_api/lease/service.h"
#include "src/etcd_api/queued_call.h"
#include "src/etcd_api/rpc/method_traits.h"
#include "src/etcd_api/snapshot/service.h"
#include "src/etcd_api/unimplemented.h"
#include "src/etcd_api/watch/invalid_token.h"
#include "src/etcd_api/watch/service.h"
#include "src/gateway/access/access_rules.h"

namespace quorate::etcd_api {
namespace {

bool IsWatchingMethod(std::string_view method) {
  return method.ends_with("/Watch") || method.ends_with("/Observe");
}

// `hasleader` also ends these streams after their start. A watch applies its own bound.
bool EndsWithoutLeader(std::string_view method) {
  return method.ends_with("/LeaseKeepAlive") || method.ends_with("/Observe");
}

// Clients send their old token with Authenticate and MemberList, so these methods do not look at
// it.
bool IgnoresToken(std::string_view method) {
  return (method.starts_with("/etcdserverpb.Auth/") && !IsPolicyMethod(method)) ||
         method == "/etcdserverpb.Cluster/MemberList" || method.starts_with("/grpc.health.");
}

Status AccessControlOffStatus() {
  return OwnError(Code::kFailedPrecondition,
                  "access control is off, so this port serves only users of a client certificate. "
                  "Create the users with `quorate`, and run `quorate access on` "
                  "(docs/operations/access-control.md)");
}

MemberOptions PoolOptions(MemberOptions options) {
  options.name = "etcd";
  options.gateway = true;
  // A client serves many callers, and one caller's reads say nothing about what another has seen.
  options.session_guarantees = false;
  return options;
}

Validation<Status> ParseReadLevel(const HttpRequest& request, std::optional<Level>& level) {
  const std::string_view text = request.Header("quorate-read");
  if (text.empty()) return {};
  const Result<Level> parsed = ParseLevel(text);
  if (!parsed) {
    return std::unexpected(
        OwnError(Code::kInvalidArgument, "invalid quorate-read: " + parsed.error().detail));
  }
  level = *parsed;
  return {};
}

}  // namespace

Dispatcher::Dispatcher(const Node& node, std::size_t max_clients, CallCounters& counters,
                       std::shared_ptr<const std::atomic<bool>> has_users)
    : node_(node),
      counters_(counters),
      has_users_(std::move(has_users)),
      pool_limits_{.pools = node.pools,
                   .port = memory::Port::kEtcd,
                   .log_failed_login = node.log_failed_login,
                   .shared = node.shared,
                   .max_clients = max_clients},
      clients_(std::make_shared<gateway::ClientPool>(node.loop, PoolOptions(node.client_options),
                                                     pool_limits_)),
      own_(clients_->Get({}, {})),
      monitor_(node, own_->client, [this] { SweepStreams(); }),
      callers_(node, own_->client),
      probes_(node, own_->client, monitor_, [this] { return DeniesEveryone(); }),
      request_ids_(std::random_device()()),
      lanes_(node.loop, clients_->NewReadConfirmer()),
      reads_(node.readers, clients_->NewReadConfirmer()) {
  AddKvMethods(node, methods_);
  drain_watches_ =
      AddWatchMethods(node, counters, [this] { return monitor_.HasLostLeader(); }, methods_);
  AddLeaseMethods(node, methods_);
  AddClusterMethods(node, methods_);
  AddSnapshotMethods(node, methods_);
  AddConcurrencyMethods(node, methods_);
  AddAuthMethods(callers_, *clients_, methods_);
  AddPolicyMethods(node, own_->client, callers_, methods_);
  probes_.AddMethods(methods_);
  // An alert cannot see the first event of a series that begins with it. No alert concerns the
  // many methods for users and roles.
  counters.methods.try_emplace("other");
  for (const auto& [name, method] : methods_.all()) {
    if (!IsPolicyMethod(name)) counters.methods.try_emplace(name.substr(1));
  }
}

std::shared_ptr<CountedCall> Dispatcher::Count(const std::shared_ptr<Call>& call,
                                               const Method* method) {
  MethodCounters& counters =
      counters_.methods[method == nullptr ? "other" : method->name.substr(1)];
  return std::make_shared<CountedCall>(call, counters,
                                       !TraitsOfMethod(call->method()).long_running());
}

void Dispatcher::Reject(const std::shared_ptr<Call>& call, const Status& status) {
  Count(call, methods_.Find(call->method()))->Finish(status);
}

void Dispatcher::Start(const std::shared_ptr<Call>& call) {
  const Method* method = methods_.Find(call->method());
  if (method == nullptr) return Reject(call, UnimplementedStatus(call->method()));
  const HttpRequest& request = call->request();
  std::string id(internal::TruncateRequestId(request.Header("x-request-id")));
  if (id.empty()) id = request_ids_.Next();
  call->AddHeader("x-request-id", id);
  Pending pending{.method = method, .call = Count(call, method), .exchange = nullptr};
  pending.call->ReportTo(node_.call_inbox, id);
  pending.exchange =
      std::make_shared<Exchange>(Exchange{.node = node_,
                                          .call = pending.call,
                                          .user = nullptr,
                                          .keys = nullptr,
                                          .request_id = std::move(id),
                                          .requires_leader = request.Header("hasleader") == "true",
                                          .reads = &reads_});
  if (const auto valid = ParseReadLevel(request, pending.exchange->requested_level); !valid) {
    return pending.call->Finish(valid.error());
  }
  CheckNode(pending);
}

void Dispatcher::CheckNode(const Pending& pending) {
  const NodeMonitor::Requirements requirements{.history = pending.method->needs == Needs::kHistory,
                                               .leader = pending.exchange->requires_leader,
                                               .data = pending.method->needs == Needs::kData};
  if (monitor_.Meets(requirements)) return Identify(pending);
  monitor_.Confirm(requirements, [this, pending](const Validation<Status>& valid) {
    valid ? Identify(pending) : pending.call->Finish(valid.error());
  });
}

bool Dispatcher::DeniesEveryone() const {
  return *has_users_ && !callers_.supports_users();
}

bool Dispatcher::AwaitsAccessControl(const gateway::Credentials& identity) const {
  return node_.client_options.relies_on_access_control && !*has_users_ &&
         identity.user == gateway::kAnonymousUser;
}

void Dispatcher::Identify(const Pending& pending) {
  if (pending.method->needs == Needs::kHistory) pending.exchange->keys = monitor_.keys();
  // After PERMISSION_DENIED, `etcdctl endpoint health` would report a healthy node.
  if (pending.method->needs == Needs::kHistory && DeniesEveryone()) {
    return pending.call->Finish(NoMemberTlsStatus());
  }
  const HttpRequest& request = pending.call->request();
  // While access control is off, a node without TLS ignores passwords.
  const bool ignores_password = node_.client_options.sign_in_without_tls && !*has_users_ &&
                                gateway::HasBasicAuthorization(request);
  if (callers_.supports_users() && (IgnoresToken(pending.method->name) || ignores_password)) {
    return StartMethod(pending, gateway::CertificateCredentialsOf(request));
  }
  if (const auto identity = callers_.Identify(request)) return StartMethod(pending, *identity);
  callers_.Confirm(request, [this, pending](const Callers::Identity& identity) {
    StartMethod(pending, identity);
  });
}

void Dispatcher::StartMethod(const Pending& pending, const Callers::Identity& identity) {
  const auto& [method, call, exchange] = pending;
  if (call->ended()) return;
  const bool invalid_token = !identity && identity.error().code == Code::kUnauthenticated;
  if (invalid_token && method->name.ends_with("/Watch")) {
    return call->SetListener(RefuseWatches(exchange, identity.error()));
  }
  if (!identity) {
    // The credentials are malformed or lack TLS. Clients renew an invalid token routinely.
    const Status& status = identity.error();
    if (status.code == Code::kInvalidArgument) {
      clients_->LogFailedLogin(call->request().remote_address, status.reason());
    }
    return call->Finish(status);
  }
  // The nodes would deny the call too, but etcd's error for that does not show the reason.
  const bool needs_user = method->needs != Needs::kNothing && !IgnoresToken(method->name);
  if (needs_user && AwaitsAccessControl(*identity)) return call->Finish(AccessControlOffStatus());
  exchange->user = clients_->Get(*identity, call->request().remote_address);
  if (exchange->user == nullptr) return call->Finish(TooManyPasswordsStatus());
  if (!IgnoresToken(method->name)) {
    const bool is_identified = *has_users_ && exchange->user->is_verified();
    call->request().ChargeTo(is_identified ? std::string_view(identity->user) : "");
    call->OnIdentified(exchange->user->accepted_user);
  }
  const MethodTraits traits = TraitsOfMethod(method->name);
  if (exchange->keys && traits.long_running()) {
    streams_.push_back(
        {.call = call,
         .keys = exchange->keys,
         .ends_without_leader = exchange->requires_leader && EndsWithoutLeader(method->name)});
  }
  if (IsWatchingMethod(method->name)) exchange->user = exchange->user->For(gateway::Lane::kWatch);
  const bool endless = traits.streams() && traits.open_ended;
  call->SetListener(endless ? method->start(exchange) : StartInTurn(*method, exchange, lanes_));
}

void Dispatcher::SweepStreams() {
  for (Stream& stream : std::exchange(streams_, {})) {
    const std::shared_ptr<CountedCall> call = stream.call.lock();
    if (call == nullptr || call->ended()) continue;
    if (stream.ends_without_leader && monitor_.HasLostLeader()) {
      call->Abort(NoLeaderStatus("this node has lost contact with the leader"));
    } else if (stream.keys == monitor_.keys()) {
      streams_.push_back(std::move(stream));
    } else {
      call->Abort(OwnError(Code::kUnavailable, "history was switched off, or has a new prefix"));
    }
  }
  if (!streams_.empty()) monitor_.KeepPolling();
}

}  // namespace quorate::etcd_api
