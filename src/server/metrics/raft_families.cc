#include "src/server/metrics/raft_families.h"

#include <chrono>
#include <string>

namespace quorate::server::families {
namespace {

double EpochSeconds(std::chrono::sys_seconds date) {
  return static_cast<double>(date.time_since_epoch().count());
}

void AddCertificateDates(Families& all, const Metrics& metrics) {
  if (const auto date = metrics.own_certificates.expiry) {
    Gauge(all, "quorate_certificate_ends_seconds",
          "Earliest expiry time in this node's certificate chains, including the etcd port's, in "
          "seconds since the Unix epoch. Present only with TLS",
          EpochSeconds(*date));
  }
  if (const auto date = metrics.own_certificates.warning_start) {
    Gauge(
        all, "quorate_certificate_warning_seconds",
        "Earliest start of the expiry warnings for this node's own certificates, in seconds since "
        "the Unix epoch. Present only with TLS",
        EpochSeconds(*date));
  }
  if (const auto date = metrics.authorities.expiry) {
    Gauge(all, "quorate_authority_ends_seconds",
          "Earliest expiry time of a trusted or intermediate CA certificate, in seconds since the "
          "Unix epoch. Present only with TLS",
          EpochSeconds(*date));
  }
  if (const auto date = metrics.authorities.warning_start) {
    Gauge(all, "quorate_authority_warning_seconds",
          "Earliest start of the expiry warnings for a CA certificate, in seconds since the Unix "
          "epoch. Present only with TLS",
          EpochSeconds(*date));
  }
}

}  // namespace

void AddRaft(Families& all, const Metrics& metrics, const wire::NodeStatus& status) {
  AddGauge(
      Family(all, "quorate_build_info",
             "Always 1. The version label contains the version of quorated", MetricType::Gauge),
      1, {{"version", status.version()}});
  AddCertificateDates(all, metrics);
  if (status.has_age_us()) {
    Gauge(all, "quorate_data_age_seconds",
          "Upper bound on the staleness of this node's local state, in seconds. Absent while the "
          "node cannot prove a bound",
          static_cast<double>(status.age_us()) / kMicrosPerSecond);
  }
  MetricFamily& role =
      Family(all, "quorate_role", "1 for this node's current Raft role, and 0 for the other roles",
             MetricType::Gauge);
  for (const char* name : {"leader", "follower", "candidate", "pre-candidate"}) {
    AddGauge(role, status.role() == name ? 1 : 0, {{"role", name}});
  }
  Gauge(all, "quorate_term", "Current Raft term of this node", AsDouble(status.term()));
  Gauge(all, "quorate_leader_id", "Member ID of the current leader, or 0 if no leader is known",
        AsDouble(status.leader()));
  Gauge(all, "quorate_commit_index", "Highest log index that this node knows to be committed",
        AsDouble(status.commit()));
  Gauge(all, "quorate_applied_index", "Highest log index applied to this node's state machine",
        AsDouble(status.applied()));
  Gauge(all, "quorate_durable_index", "Highest log index that this node has written and fsynced",
        AsDouble(status.durable_index()));
  Gauge(all, "quorate_last_index", "Index of the newest entry in this node's Raft log",
        AsDouble(status.last_index()));
  Gauge(all, "quorate_ready", "1 if /readyz reports this node as ready, otherwise 0",
        status.ready() ? 1 : 0);
  Counter(all, "quorate_leader_changes_total", "Leader changes observed by this node",
          AsDouble(metrics.leader_changes));
  MetricFamily& campaigns = Family(all, "quorate_campaigns_total",
                                   "Elections started by this node, by cause: an election timeout "
                                   "(silence) or a leader transfer (asked)",
                                   MetricType::Counter);
  AddCounter(campaigns, AsDouble(metrics.elections_on_timeout), {{"because", "silence"}});
  AddCounter(campaigns, AsDouble(metrics.elections_on_transfer), {{"because", "asked"}});
  MetricFamily& lag =
      Family(all, "quorate_peer_lag_entries",
             "Number of log entries by which a peer lags the leader. Reported only by the leader",
             MetricType::Gauge);
  for (const auto& peer : status.peers()) {
    if (peer.state().empty()) continue;
    AddGauge(lag, AsDouble(peer.lag()), {{"peer", std::to_string(peer.id())}});
  }
}

void AddMembership(Families& all, const Metrics& metrics, const wire::NodeStatus& status,
                   const PeerProber& links) {
  Gauge(all, "quorate_state_lost",
        "1 while this node rebuilds a lost database from a snapshot, otherwise 0",
        metrics.state_lost ? 1 : 0);
  Gauge(all, "quorate_joint_configuration",
        "1 while a change of voters is in progress (joint consensus), otherwise 0",
        metrics.joint_configuration ? 1 : 0);
  MetricFamily& unreached =
      Family(all, "quorate_peer_never_reached",
             "1 if a peer is a member but has never been reached, otherwise 0", MetricType::Gauge);
  MetricFamily& rejected =
      Family(all, "quorate_peer_rejected",
             "1 if the last handshake with a peer failed because the node belongs to another "
             "cluster (other_cluster) or for another reason (handshake), otherwise 0",
             MetricType::Gauge);
  for (const auto& peer : status.peers()) {
    const std::string id = std::to_string(peer.id());
    const auto link = links.links().find(peer.id());
    const LinkRejection last =
        link != links.links().end() ? link->second.rejection : LinkRejection();
    const bool handshake = !last.reason.empty() && !last.other_cluster;
    AddGauge(unreached, peer.met() || peer.connected() ? 0 : 1, {{"peer", id}});
    AddGauge(rejected, last.other_cluster ? 1 : 0, {{"peer", id}, {"because", "other_cluster"}});
    AddGauge(rejected, handshake ? 1 : 0, {{"peer", id}, {"because", "handshake"}});
  }
}

void AddPlacement(Families& all, const Metrics& metrics, const wire::NodeStatus& status) {
  AddGauge(Family(all, "quorate_zone_info",
                  "Always 1. The zone label contains this node's --zone, which may be empty",
                  MetricType::Gauge),
           1, {{"zone", status.zone()}});
  Gauge(all, "quorate_leader_priority", "This node's --leader-priority", status.leader_priority());
  Gauge(all, "quorate_leader_priority_suspended",
        "1 while this node's priority is suspended because it led slowly, otherwise 0",
        status.priority_suspended_ms() > 0 ? 1 : 0);
  MetricFamily& transfers =
      Family(all, "quorate_leader_transfers_total",
             "Automatic leader transfers started by this node, by cause: a voter with a higher "
             "priority (priority), a much faster voter (slow), or entries that did not reach a "
             "majority (replication)",
             MetricType::Counter);
  AddCounter(transfers, static_cast<double>(metrics.transfers_for_priority),
             {{"because", "priority"}});
  AddCounter(transfers, static_cast<double>(metrics.transfers_for_slowness), {{"because", "slow"}});
  AddCounter(transfers, AsDouble(metrics.transfers_for_replication), {{"because", "replication"}});
}

}  // namespace quorate::server::families
