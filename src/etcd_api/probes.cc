#include "src/etcd_api/probes.h"

#include <chrono>
#include <string>
#include <utility>

#include "src/etcd_api/rpc/version.h"
#include "src/http_api/replies.h"

namespace quorate::etcd_api {
namespace {

constexpr std::chrono::seconds kProbeReadTimeout{2};
constexpr std::chrono::milliseconds kProbeCatchUpTimeout{500};

// `parameter` has the form NAME=VALUE.
bool HasProbeParameter(std::string_view target, std::string_view parameter) {
  const std::size_t mark = target.find('?');
  if (mark == std::string_view::npos) return false;
  const std::string query = '&' + std::string(target.substr(mark + 1)) + '&';
  return query.find('&' + std::string(parameter) + '&') != std::string::npos;
}

// Scripts compare the whole body, so it has no line break at its end.
HttpReply ProbeReply(const Json& json, unsigned status) {
  HttpReply reply = http_api::JsonReply(json, status);
  reply.body.pop_back();
  return reply;
}

HttpReply HealthReply(std::string_view reason) {
  Json json;
  json["health"] = reason.empty() ? "true" : "false";
  json["reason"] = reason;
  return ProbeReply(json, reason.empty() ? 200 : 503);
}

HttpReply VersionReply(const std::string& version) {
  Json json;
  json["etcdserver"] = version;
  json["etcdcluster"] = ClusterVersionOf(version);
  return ProbeReply(json, 200);
}

}  // namespace

Probes::Probes(const Node& node, Client& own, NodeMonitor& monitor)
    : node_(node),
      monitor_(monitor),
      strong_read_([&node, &own](SharedRead<HistoryPage>::Done done) {
        own.AsyncReadHistory({.timeout = kProbeReadTimeout, .node = node.id}, std::move(done));
      }),
      catch_up_read_([&node, &own](SharedRead<HistoryPage>::Done done) {
        const ReportedState::Gap gap = node.reported.gap();
        own.AsyncReadHistory({.level = gap.ToLevel(ReportedState::Clock::now()),
                              .timeout = kProbeCatchUpTimeout,
                              .node = node.id},
                             [&node, gap, done = std::move(done)](const Result<HistoryPage>& page) {
                               if (page)
                                 node.reported.OnLocalRead(gap, page->certificate.applied_index);
                               done(page);
                             });
      }) {}

bool Probes::Owns(std::string_view path) {
  return path == "/version" || path == "/health" || path == "/livez" || path == "/readyz";
}

void Probes::Serve(const HttpRequest& request, HttpReplyCallback respond) {
  if (request.method != "GET" && request.method != "HEAD") {
    return respond(
        {.status = 405, .body = "Method Not Allowed\n", .headers = {{"Allow", "GET, HEAD"}}});
  }
  const std::string_view path = request.path();
  if (path == "/version") return respond(VersionReply(node_.version));
  if (path == "/livez") return respond({.body = "ok\n"});
  if (path == "/health") return ServeHealth(request.target, std::move(respond));
  Check(/*serializable=*/false, [respond = std::move(respond)](const Validation<Status>& ready) {
    respond({.status = ready ? 200U : 503U, .body = (ready ? "ok" : ready.error().message) + '\n'});
  });
}

// With `serializable` it is the liveness probe of kubeadm, for which a quorum must not matter.
void Probes::ServeHealth(std::string_view target, HttpReplyCallback respond) {
  const auto reply = [this, needs_space = !HasProbeParameter(target, "exclude=NOSPACE"),
                      respond = std::move(respond)](const Validation<Status>& healthy) {
    if (needs_space && monitor_.out_of_space()) return respond(HealthReply("ALARM NOSPACE"));
    if (healthy) return respond(HealthReply(""));
    const Status& error = healthy.error();
    respond(HealthReply(error.no_leader ? "RAFT NO LEADER" : error.message));
  };
  if (!HasProbeParameter(target, "serializable=true")) return Check(/*serializable=*/false, reply);
  monitor_.KeepPolling();
  monitor_.ConfirmAlive(reply);
}

void Probes::AddMethods(MethodTable& table) {
  const auto check = [this](const ExchangePtr& exchange, const pb::HealthCheckRequest& request) {
    if (!request.service().empty())
      return exchange->Fail(Status{Code::kNotFound, "unknown service"});
    Check(/*serializable=*/true, [exchange](const Validation<Status>& serving) {
      pb::HealthCheckResponse response;
      response.set_status(serving ? pb::HealthCheckResponse::SERVING
                                  : pb::HealthCheckResponse::NOT_SERVING);
      exchange->Reply(response);
    });
  };
  table.AddUnary<pb::HealthCheckRequest>("/grpc.health.v1.Health/Check", check, Needs::kNothing);
}

void Probes::Check(bool serializable, NodeMonitor::Done done) {
  monitor_.KeepPolling();
  monitor_.Confirm({.history = true, .leader = !serializable},
                   [this, serializable, done = std::move(done)](const Validation<Status>& valid) {
                     if (!valid) return done(valid);
                     if (serializable) return CheckCaughtUp(done);
                     strong_read_.Then([this, done](const Result<HistoryPage>& page) {
                       if (!page) return done(tl::make_unexpected(ToStatus(page.error())));
                       const std::string failure = node_.forwarding_failure();
                       if (failure.empty()) return done({});
                       done(tl::make_unexpected(OwnError(Code::kUnavailable, failure)));
                     });
                   });
}

void Probes::CheckCaughtUp(NodeMonitor::Done done) {
  if (!node_.reported.gap().time) return done({});
  catch_up_read_.Then([done = std::move(done)](const Result<HistoryPage>& page) {
    if (page) return done({});
    done(tl::make_unexpected(
        OwnError(Code::kUnavailable, "this node has not caught up with the cluster")));
  });
}

}  // namespace quorate::etcd_api
