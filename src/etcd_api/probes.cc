#include "src/etcd_api/probes.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "src/etcd_api/auth/callers.h"
#include "src/etcd_api/health_watch.h"
#include "src/etcd_api/rpc/version.h"
#include "src/gateway/message/replies.h"

namespace quorate::etcd_api {
namespace {

constexpr std::chrono::seconds kProbeReadTimeout{2};
constexpr std::chrono::milliseconds kProbeCatchUpTimeout{500};
// A check that waits longer for a new leader reports that outage. A leader transfer takes less.
constexpr std::chrono::seconds kProbeElectionTimeout{1};

struct NamedCheck {
  std::string_view root;
  std::string_view name;
  Probes::Kind kind;
};

constexpr std::array kNamedChecks = std::to_array<NamedCheck>({
    {"/livez", "serializable_read", Probes::Kind::kAlive},
    {"/readyz", "data_corruption", Probes::Kind::kCorruption},
    {"/readyz", "serializable_read", Probes::Kind::kSerializable},
    {"/readyz", "linearizable_read", Probes::Kind::kLinearizable},
    {"/readyz", "non_learner", Probes::Kind::kNonLearner},
});

bool IsOwnPathOf(const NamedCheck& check, std::string_view path) {
  return path.starts_with(check.root) && path.substr(check.root.size()).starts_with('/') &&
         path.substr(check.root.size() + 1) == check.name;
}

// Collects the results of concurrent checks, and replies after the last.
class CheckReport {
 public:
  CheckReport(bool verbose, HttpReplyCallback respond)
      : verbose_(verbose), respond_(std::move(respond)) {}

  std::size_t Expect() {
    ++pending_;
    lines_.emplace_back();
    return lines_.size() - 1;
  }
  void Add(std::size_t place, std::string_view name, const Validation<Status>& result) {
    lines_[place].append(result ? "[+]" : "[-]").append(name);
    lines_[place] += result ? " ok\n" : " failed: " + result.error().message + '\n';
    failed_ = failed_ || !result;
    Release();
  }
  // The creator calls it once, after the last Expect().
  void Release() {
    if (--pending_ > 0) return;
    std::string body;
    for (const std::string& line : lines_) body += verbose_ || failed_ ? line : "";
    respond_({.status = failed_ ? 503U : 200U, .body = body + (failed_ ? "" : "ok\n")});
  }

 private:
  const bool verbose_;
  const HttpReplyCallback respond_;
  std::vector<std::string> lines_;
  std::size_t pending_ = 1;
  bool failed_ = false;
};

// `parameter` has the form NAME=VALUE, or NAME= for any value or none.
bool HasProbeParameter(std::string_view target, std::string_view parameter) {
  const std::size_t mark = target.find('?');
  if (mark == std::string_view::npos) return false;
  const std::string query = '&' + std::string(target.substr(mark + 1)) + '&';
  if (!parameter.ends_with('=')) {
    return query.find('&' + std::string(parameter) + '&') != std::string::npos;
  }
  return query.find('&' + std::string(parameter)) != std::string::npos ||
         query.find('&' + std::string(parameter.substr(0, parameter.size() - 1)) + '&') !=
             std::string::npos;
}

// Corruption that no entry has touched leaves the node in service.
Validation<Status> ValidateApplying(const Node& node) {
  if (!node.apply_stopped()) return {};
  return std::unexpected(OwnError(
      Code::kUnavailable, "this node's database is corrupt, so it has stopped applying entries"));
}

// Scripts compare the whole body, so it has no line break at its end.
HttpReply ProbeReply(const Json& json, unsigned status) {
  HttpReply reply = gateway::JsonReply(json, status);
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
  json["storage"] = ClusterVersionOf(version);
  return ProbeReply(json, 200);
}

}  // namespace

Probes::Probes(const Node& node, Client& own, NodeMonitor& monitor,
               std::function<bool()> denies_everyone)
    : node_(node),
      monitor_(monitor),
      denies_everyone_(std::move(denies_everyone)),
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
  return path == "/version" || path == "/health" ||
         std::ranges::any_of(kNamedChecks, [path](const NamedCheck& check) {
           return path == check.root || IsOwnPathOf(check, path);
         });
}

void Probes::Serve(const HttpRequest& request, HttpReplyCallback respond) {
  if (request.method != "GET" && request.method != "HEAD") {
    return respond(
        {.status = 405, .body = "Method Not Allowed\n", .headers = {{"Allow", "GET, HEAD"}}});
  }
  const std::string_view path = request.path();
  if (path == "/version") return respond(VersionReply(node_.version));
  if (path == "/health") return ServeHealth(request.target, std::move(respond));
  ServeChecks(request, std::move(respond));
}

// A learner serves every call, so non_learner fails only at its own path.
void Probes::ServeChecks(const HttpRequest& request, HttpReplyCallback respond) {
  const auto report = std::make_shared<CheckReport>(HasProbeParameter(request.target, "verbose="),
                                                    std::move(respond));
  for (const NamedCheck& check : kNamedChecks) {
    const bool is_own_path = IsOwnPathOf(check, request.path());
    const bool included = request.path() == check.root &&
                          !HasProbeParameter(request.target, "exclude=" + std::string(check.name));
    if (!is_own_path && !included) continue;
    RunCheck(check.kind, [report, &check, is_own_path,
                          place = report->Expect()](const Validation<Status>& result) {
      const bool omitted = !result && check.kind == Kind::kNonLearner && !is_own_path;
      omitted ? report->Release() : report->Add(place, check.name, result);
    });
  }
  report->Release();
}

void Probes::RunCheck(Kind kind, NodeMonitor::Done done) {
  monitor_.KeepPolling();
  switch (kind) {
    case Kind::kAlive:
      return monitor_.ConfirmAnswering(std::move(done));
    case Kind::kCorruption:
      return done(ValidateApplying(node_));
    case Kind::kSerializable:
    case Kind::kLinearizable:
      return Check(kind == Kind::kSerializable, std::move(done));
    case Kind::kNonLearner:
      return monitor_.ConfirmAnswering([this, done](const Validation<Status>& valid) {
        if (!valid || !monitor_.is_learner()) return done(valid);
        done(std::unexpected(OwnError(Code::kUnavailable, "this node is a learner")));
      });
  }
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
  const auto is_serving = [this](const std::function<void(bool)>& done) {
    Check(/*serializable=*/true,
          [done](const Validation<Status>& serving) { done(serving.has_value()); });
  };
  table.Add("/grpc.health.v1.Health/Watch",
            {.needs = Needs::kNothing, .start = [is_serving](ExchangePtr exchange) {
               return StartHealthWatch(std::move(exchange), is_serving);
             }});
}

void Probes::Check(bool serializable, NodeMonitor::Done done) {
  if (denies_everyone_()) return done(std::unexpected(NoMemberTlsStatus()));
  if (const auto applying = ValidateApplying(node_); !applying) return done(applying);
  monitor_.KeepPolling();
  monitor_.Confirm({.history = true, .leader = !serializable},
                   [this, serializable, done = std::move(done)](const Validation<Status>& valid) {
                     if (!valid) return done(valid);
                     serializable ? CheckCaughtUp(done) : CheckLeader(done);
                   });
}

void Probes::CheckLeader(NodeMonitor::Done done) {
  const auto late = std::chrono::steady_clock::now() + kProbeElectionTimeout;
  strong_read_.Then(
      [this, late, term = node_.term(), done = std::move(done)](const Result<HistoryPage>& page) {
        if (!page) return done(std::unexpected(ToStatus(page.error())));
        if (page->certificate.term > term && std::chrono::steady_clock::now() > late) {
          return done(std::unexpected(NoLeaderStatus()));
        }
        const std::string failure = node_.forwarding_failure();
        if (failure.empty()) return done({});
        done(std::unexpected(OwnError(Code::kUnavailable, failure)));
      });
}

void Probes::CheckCaughtUp(NodeMonitor::Done done) {
  if (!node_.reported.gap().time) return done({});
  catch_up_read_.Then([done = std::move(done)](const Result<HistoryPage>& page) {
    if (page) return done({});
    done(std::unexpected(
        OwnError(Code::kUnavailable, "this node has not caught up with the cluster")));
  });
}

}  // namespace quorate::etcd_api
