// Rules for the states in which a cluster rejects requests or members. The table in
// docs/reference/diagnostics.md lists each state with its finding, metric and alert.
#include <algorithm>
#include <array>
#include <cmath>
#include <map>

#include "client/common/shell_word.h"
#include "src/diagnosis/diagnosis.h"
#include "src/format/escape.h"

namespace quorate::diagnosis {
namespace {

// A state must last this many seconds. Shorter ones are part of normal operation.
constexpr std::size_t kLastingSeconds = 5;
constexpr std::size_t kRejectedHandshakeSeconds = 3;
constexpr std::size_t kRejectionWindowSeconds = 15;
constexpr double kNotReadyAgeMs = 1000;

// The number of rejections within the window from which a cause is reported.
struct RejectionThreshold {
  std::size_t seconds = 0;  // in which there was a rejection
  double count = 0;
  double share = 0;       // of the node's requests
  std::size_t quiet = 0;  // the cause has ended after this many seconds without a rejection
};
// A limit of the cluster, which correct clients reach too.
constexpr RejectionThreshold kLimitReached{.seconds = 2, .count = 2, .share = 0, .quiet = 10};
// Back pressure and short outages, which the client library handles by retrying.
constexpr RejectionThreshold kPersistent{.seconds = 5, .count = 5, .share = 0.01, .quiet = 3};
// A misconfigured client, as opposed to a person who mistypes a password.
constexpr RejectionThreshold kRepeatedMistake{.seconds = 3, .count = 10, .share = 0, .quiet = 10};
// One call of a client that retries its handshake with a backoff.
constexpr RejectionThreshold kRetriedMistake{.seconds = 2, .count = 3, .share = 0, .quiet = 10};
constexpr RejectionThreshold kFrequentMistake{.seconds = 5, .count = 50, .share = 0.05, .quiet = 5};

struct RejectionRule {
  const char* cause;  // as in /history
  Kind kind;
  RejectionThreshold threshold;
  const char* advice;
  bool is_symptom = false;    // omitted if another finding names a node or the missing leader
  bool needs_quorum = false;  // see Finding
};

constexpr std::array kRejectionRules = std::to_array<RejectionRule>({
    {"internal", Kind::kInternalErrors, kLimitReached,
     "read the node's log, check its disk (dmesg), and run `quorate verify`", /*is_symptom=*/false,
     /*needs_quorum=*/true},
    {"no_quorum", Kind::kNoQuorum, kPersistent,
     "check that the node can reach the leader and a majority of the voters (`quorate status`)",
     true},
    {"connections", Kind::kConnectionLimit, kLimitReached,
     "find the clients that hold many connections (`ss -tn`), or restart the node with a higher "
     "--max-connections"},
    {"sessions", Kind::kSessionLimit, kLimitReached,
     "make clients reuse and close their sessions, or shorten their session TTL. Abandoned "
     "sessions expire after that TTL"},
    {"leases", Kind::kLeaseLimit, kLimitReached,
     "let keys with a similar lifetime share one lease, and revoke unused leases. `quorate lease "
     "list` shows their owners"},
    {"idempotency", Kind::kIdempotencyLimit, kLimitReached, kStoredResultsAdvice},
    {"watches", Kind::kWatchLimit, kLimitReached,
     "watch a prefix instead of many single keys, or spread the watchers over more nodes"},
    {"scans", Kind::kScanLimit, kRepeatedMistake,
     "make the client finish its scans before it opens more. `quorate trace` names the client"},
    {"http", Kind::kHttpLimit, kLimitReached,
     "see which limit quorate_http_rejections_total counts. Spread the HTTP clients over more "
     "nodes, or raise --max-http-streams if the limit is on streams"},
    {"etcd", Kind::kEtcdLimit, kLimitReached,
     "see which limit quorate_etcd_rejections_total counts. Spread the etcd clients over more "
     "nodes, or raise --max-etcd-connections if the limit is on connections"},
    {"upgrade", Kind::kUpgradePending, kLimitReached,
     "upgrade or start the member that the error names, or release its hold. Do not use the "
     "feature until then"},
    {"overload", Kind::kOverloaded, kPersistent,
     "reduce the rate or concurrency of the clients that `quorate trace` lists. If another finding "
     "names a slow disk or link, fix that first"},
    {"quota", Kind::kQuota, kRepeatedMistake,
     "reduce this user's load, or see `quorate user list` and raise the quota with `quorate user "
     "set NAME --limits`"},
    {"stale", Kind::kReadsRejected, kPersistent,
     "choose a staleness bound above the node's BOUND in `quorate status`, allow the reads to "
     "wait, or send them to the leader",
     true},
    {"tls", Kind::kTlsFailures, kRetriedMistake,
     "find the client's address in the node's log, and correct its certificate or TLS settings "
     "(docs/operations/tls.md)"},
    {"authentication", Kind::kLoginFailures, kRepeatedMistake,
     "find the client's address in the node's log. Correct its credentials, or block it if it is "
     "unknown"},
    {"permission", Kind::kDenied, kRepeatedMistake,
     "run `quorate trace` to list the requests, then correct the client or grant the permission "
     "with `quorate role set`"},
    {"wrong_cluster", Kind::kWrongClients, kRepeatedMistake,
     "check the clients' endpoints and --cluster-id. After a restore, clients must discard their "
     "session tokens"},
    {"compacted", Kind::kReadsCompacted, kRepeatedMistake,
     "run `quorate trace` to find the clients. Make them use newer tokens, or raise the retention "
     "and the size limit with `quorate history on`"},
    {"expired", Kind::kSlowClients, kFrequentMistake,
     "run `quorate trace` to find the clients, and check them for pauses. If watches fail with "
     "COMPACTED, raise --watch-bytes",
     true},
    {"invalid", Kind::kBadRequests, kFrequentMistake,
     "run `quorate trace` or read the node's log to find the client, and correct its requests"},
});

template <typename Predicate>
bool HeldFor(const NodeHistory& node, std::size_t seconds, const Predicate& holds) {
  const std::vector<const Json*> samples = node.Last(seconds);
  return samples.size() == seconds &&
         std::ranges::all_of(samples, [&](const Json* sample) { return holds(*sample); });
}

// The string `name` of an object, or "" if there is none.
std::string TextField(const Json* object, const char* name) {
  if (object == nullptr) return "";
  const auto found = object->find(name);
  return found != object->end() && found->is_string() ? found->get<std::string>() : "";
}

// A handshake that the node `from` could not complete with `to`.
struct FailedHandshake {
  std::uint64_t from = 0;
  const PeerStatus* to = nullptr;
  bool other_cluster = false;
  bool wrong_directory = false;
  std::string reason;
  bool too_old = false;      // the release of `to`
  bool unconfirmed = false;  // `to` is joining, and cannot connect to `from`
};

std::vector<FailedHandshake> FailedHandshakes(const Histories& nodes) {
  std::vector<FailedHandshake> failures;
  for (const NodeHistory& node : nodes) {
    if (node.status() == nullptr) continue;
    for (const PeerStatus& peer : node.status()->peers) {
      const std::string reason = TextField(node.LinkTo(peer.id), "rejection");
      if (peer.connected || reason.empty()) continue;
      const bool other_cluster = node.LinkTo(peer.id)->contains("other_cluster");
      const bool wrong_directory = node.LinkTo(peer.id)->contains("wrong_directory");
      const bool lasts = HeldFor(node, kRejectedHandshakeSeconds, [&](const Json& sample) {
        return !TextField(FindPeer(sample, peer.id), "rejection").empty();
      });
      if (!other_cluster && !lasts) continue;
      // Between established members, this is a one-way link.
      const bool unconfirmed = node.LinkTo(peer.id)->contains("unconfirmed");
      if (unconfirmed && peer.met) continue;
      failures.push_back({node.id(), &peer, other_cluster, wrong_directory, reason,
                          node.LinkTo(peer.id)->contains("too_old"), unconfirmed});
    }
  }
  return failures;
}

Finding DescribeHandshake(const FailedHandshake& failure, std::uint64_t suspect) {
  const std::string id = std::to_string(failure.to->id);
  const std::string culprit = std::to_string(suspect);
  const std::string description = "node " + std::to_string(failure.from) +
                                  " cannot connect to member " + id + " at " +
                                  Escape(failure.to->address) + ": " + Escape(failure.reason);
  const std::string undo = failure.to->met ? ""
                                           : ". If the address is wrong, run `quorate member "
                                             "remove " +
                                                 id + "`, which does not affect that node";
  if (failure.too_old) {
    return {.kind = Kind::kReleaseTooOld,
            .description = "node " + id + " at " + Escape(failure.to->address) +
                           " runs a release that does not support the cluster's feature version",
            .advice = "upgrade node " + id + ". See docs/operations/upgrades.md",
            .nodes = {suspect}};
  }
  if (failure.wrong_directory && failure.to->met) {
    return {
        .kind = Kind::kPeerRejected,
        .description = description,
        .advice = "start node " + culprit +
                  " with its latest data directory. If that is lost, start it with --join and an "
                  "empty one, and run `quorate member replace " +
                  culprit + "`",
        .nodes = {suspect},
        .needs_quorum = true};
  }
  if (!failure.other_cluster) {
    const char* check = failure.unconfirmed
                            ? "check that the addresses in `quorate member list` work from node "
                            : "check the certificates, peer address and data directory of node ";
    return {.kind = Kind::kPeerRejected,
            .description = description,
            .advice = check + culprit + ", whose log has the details" + undo,
            .nodes = {suspect},
            .needs_quorum = !failure.to->met};
  }
  return {
      .kind = Kind::kWrongCluster,
      .description = description,
      .advice =
          "check the addresses in `quorate member list`, and the --join, --cluster and --data-dir "
          "of node " +
          culprit + undo,
      .nodes = {suspect},
      .needs_quorum = true};
}

// One node's rejections of one cause within the window.
struct RejectionSummary {
  double count = 0;
  std::size_t seconds = 0;
  std::size_t quiet = 0;
  std::string message;  // of the latest rejection
};

RejectionSummary SummarizeRejections(const NodeHistory& node, const char* cause) {
  RejectionSummary summary;
  for (const Json* sample : node.Last(kRejectionWindowSeconds)) {
    ++summary.quiet;
    const auto causes = sample->find("rejections");
    if (causes == sample->end() || !causes->contains(cause)) continue;
    const Json& rejections = causes->at(cause);
    summary.count += NumberAt(rejections, "/count").value_or(0);
    ++summary.seconds;
    summary.quiet = 0;
    summary.message = TextField(&rejections, "message");
  }
  return summary;
}

bool Exceeds(const NodeHistory& node, const RejectionSummary& summary,
             const RejectionThreshold& threshold) {
  if (summary.seconds < threshold.seconds || summary.count < threshold.count ||
      summary.quiet >= threshold.quiet) {
    return false;
  }
  const double served = node.Sum("/writes/count", kRejectionWindowSeconds) +
                        node.Sum("/reads/count", kRejectionWindowSeconds);
  return summary.count >= threshold.share * (served + summary.count);
}

void ApplyRejectionRule(const Histories& nodes, const RejectionRule& rule, Findings& findings) {
  std::set<std::uint64_t> ids;
  double count = 0;
  std::string message;
  for (const NodeHistory& node : nodes) {
    const RejectionSummary summary = SummarizeRejections(node, rule.cause);
    if (!Exceeds(node, summary, rule.threshold)) continue;
    ids.insert(node.id());
    count += summary.count;
    message = summary.message;
  }
  if (ids.empty()) return;
  findings.push_back({.kind = rule.kind,
                      .description = NameNodes(ids) + " rejected " +
                                     std::to_string(std::lround(count)) +
                                     " requests or connections in the last " +
                                     std::to_string(kRejectionWindowSeconds) +
                                     " seconds. The latest error: " + Escape(message),
                      .advice = rule.advice,
                      .nodes = ids,
                      .needs_quorum = rule.needs_quorum});
}

Finding DescribeNeverStarted(const PeerStatus& peer) {
  const std::string id = std::to_string(peer.id);
  return {.kind = Kind::kNeverStarted,
          .description = "member " + id + " at " + Escape(peer.address) +
                         " was added, but has never been reached",
          .advice =
              "run `quorate member add " + ShellWord(id + "=" + peer.address) +
              "` (with --learner if it must not vote), which shows how to start the node and waits "
              "for it. If the node is running, check its log, address and firewall. To cancel, run "
              "`quorate member remove " +
              id + "`",
          .nodes = {peer.id},
          .needs_quorum = true};
}

}  // namespace

void FindFrozenCluster(const Histories& nodes, Findings& findings) {
  const NodeStatus* status = NewestStatus(nodes);
  if (status == nullptr || !status->frozen) return;
  findings.push_back(
      {.kind = Kind::kFrozen,
       .description = "the cluster is frozen and rejects all writes",
       .advice = "run `quorate freeze off`, unless the cluster was frozen to move its data to "
                 "a new cluster",
       .nodes = {},
       .needs_quorum = true});
}

// Each finding names the node that takes part in the most failed handshakes.
void FindRejectedPeers(const Histories& nodes, Findings& findings) {
  std::vector<FailedHandshake> failures = FailedHandshakes(nodes);
  std::stable_partition(failures.begin(), failures.end(),
                        [](const auto& one) { return one.too_old; });
  while (!failures.empty()) {
    std::map<std::uint64_t, std::size_t> involved;
    for (const FailedHandshake& failure : failures) {
      ++involved[failure.from];
      ++involved[failure.to->id];
    }
    const FailedHandshake& first = failures.front();
    const bool blame_sender =
        !first.too_old && first.to->met && involved[first.from] > involved[first.to->id];
    const std::uint64_t suspect = blame_sender ? first.from : first.to->id;
    findings.push_back(DescribeHandshake(first, suspect));
    std::erase_if(failures, [suspect](const FailedHandshake& failure) {
      return failure.from == suspect || failure.to->id == suspect;
    });
  }
}

void FindMissingMembers(const Histories& nodes, Findings& findings) {
  const NodeStatus* status = NewestStatus(nodes);
  if (status == nullptr) return;
  if (status->cluster_id == 0) {
    if (status->not_ready_reason.empty() || status->peers.empty()) return;
    std::erase_if(findings, [](const Finding& finding) { return finding.kind == Kind::kNoLeader; });
    findings.insert(findings.begin(),
                    {Kind::kNotBootstrapped,
                     "node " + std::to_string(status->id) +
                         " serves no requests: " + Escape(status->not_ready_reason),
                     "start every initial member with --bootstrap and the same --cluster",
                     {}});
    return;
  }
  const std::vector<FailedHandshake> failures = FailedHandshakes(nodes);
  for (const PeerStatus& peer : status->peers) {
    const bool answers = std::ranges::any_of(
        failures, [&](const FailedHandshake& failure) { return failure.to->id == peer.id; });
    if (peer.met || peer.connected || answers) continue;
    findings.push_back(DescribeNeverStarted(peer));
  }
}

void FindUnfinishedChange(const Histories& nodes, Findings& findings) {
  const auto joint = [](const Json& sample) { return sample.contains("joint"); };
  const NodeStatus* newest = NewestStatus(nodes);
  for (const NodeHistory& node : nodes) {
    if (node.status() != newest || !HeldFor(node, kLastingSeconds, joint)) continue;
    findings.push_back({Kind::kChangeStuck,
                        "a change of voters has not finished. Until it does, writes need a "
                        "majority of both the old and the new voters",
                        "start or reconnect the voters that `quorate status` shows as unreachable. "
                        "The change then finishes automatically",
                        {}});
  }
}

void FindUnreadyNodes(const Histories& nodes, Findings& findings) {
  const auto behind = [](const Json& sample) {
    return NumberAt(sample, "/age_ms").value_or(kNotReadyAgeMs) >= kNotReadyAgeMs &&
           NumberAt(sample, "/leader").value_or(0) != 0;
  };
  for (const NodeHistory& node : nodes) {
    const NodeStatus* status = node.status();
    if (status == nullptr || status->cluster_id == 0 || status->not_ready_reason.empty()) continue;
    const bool lost =
        HeldFor(node, 1, [](const Json& last) { return last.contains("state_lost"); });
    if (!lost && (HasFindingFor(findings, node.id()) || !HeldFor(node, kLastingSeconds, behind))) {
      continue;
    }
    findings.push_back(
        {lost ? Kind::kStateLost : Kind::kNotReady,
         "node " + std::to_string(node.id()) +
             (lost ? " is rebuilding its database: " : " cannot serve current data: ") +
             Escape(status->not_ready_reason),
         "follow its progress with `quorate status`, and do not stop other members meanwhile. If "
         "it makes no progress, read its log",
         {node.id()}});
  }
}

void FindBrokenForwarding(const Histories& nodes, Findings& findings) {
  const auto fails = [](const Json& sample) {
    return sample.contains("cannot_forward") && NumberAt(sample, "/leader").value_or(0) != 0;
  };
  for (const NodeHistory& node : nodes) {
    const NodeStatus* status = node.status();
    if (status == nullptr || status->not_ready_reason.empty()) continue;
    if (HasFindingFor(findings, node.id()) || !HeldFor(node, kLastingSeconds, fails)) continue;
    findings.push_back(
        {Kind::kNoForwarding,
         "node " + std::to_string(node.id()) + " is not ready: " + Escape(status->not_ready_reason),
         "check the network to that address, and the leader's --max-connections",
         {node.id()}});
  }
}

void FindRejectedRequests(const Histories& nodes, Findings& findings) {
  const bool explained = std::ranges::any_of(findings, [](const Finding& finding) {
    return !finding.nodes.empty() || finding.kind == Kind::kNoLeader ||
           finding.kind == Kind::kNotBootstrapped;
  });
  for (const RejectionRule& rule : kRejectionRules) {
    if (!rule.is_symptom || !explained) ApplyRejectionRule(nodes, rule, findings);
  }
}

// A node that rejects the doctor's own connection is running, so the finding replaces DOWN.
void FindNodesThatRejectDoctor(const Histories& nodes, Findings& findings) {
  for (const NodeHistory& node : nodes) {
    if (node.status() != nullptr) continue;
    const Error& error = node.report().status.error();
    const bool full = error.cause == ErrorCause::kConnectionLimit;
    if (!full && error.code != ErrorCode::kWrongCluster) continue;
    std::erase_if(findings, [&](const Finding& finding) {
      return finding.kind == Kind::kDown && finding.address == node.address();
    });
    const auto limit =
        std::ranges::find(kRejectionRules, Kind::kConnectionLimit, &RejectionRule::kind);
    findings.push_back({full ? limit->kind : Kind::kWrongCluster,
                        Escape(error.detail),
                        full ? limit->advice : "list the endpoints of only one cluster",
                        {node.id()}});
  }
}

}  // namespace quorate::diagnosis
