#include "src/server/metrics/network_families.h"

#include <string>

#include "src/server/util/clock.h"

namespace quorate::server::families {

void AddNetwork(Families& all, const Metrics& metrics, const wire::NodeStatus& status,
                const PeerQueues& peer_queues) {
  MetricFamily& queued = Family(all, "quorate_peer_queued_bytes",
                                "Bytes queued for sending to a peer", MetricType::Gauge);
  for (const auto& [peer, bytes] : peer_queues) {
    AddGauge(queued, AsDouble(bytes), {{"peer", std::to_string(peer)}});
  }
  MetricFamily& connected = Family(
      all, "quorate_peer_connected",
      "1 if this node has a connection for sending to a peer, otherwise 0", MetricType::Gauge);
  for (const auto& peer : status.peers()) {
    AddGauge(connected, peer.connected() ? 1 : 0, {{"peer", std::to_string(peer.id())}});
  }
  MetricFamily& entries =
      Family(all, "quorate_peer_entry_bytes_total",
             "Payload bytes of the log entries that arrived from leaders, including copies "
             "(received), and of those written to this node's log (appended)",
             MetricType::Counter);
  AddCounter(entries, AsDouble(metrics.received_entry_bytes), {{"direction", "received"}});
  AddCounter(entries, AsDouble(metrics.appended_entry_bytes), {{"direction", "appended"}});
  Gauge(all, "quorate_connections", "Number of open client connections",
        AsDouble(status.connections()));
  Counter(all, "quorate_connections_accepted_total",
          "Client connections accepted since the process started",
          AsDouble(metrics.connections_accepted));
  Gauge(all, "quorate_client_queued_bytes", "Bytes queued for sending to clients",
        AsDouble(status.bytes_queued()));
  Gauge(all, "quorate_client_memory_bytes",
        "Memory held for the client port in bytes: requests, watches and unsent responses",
        AsDouble(metrics.client_memory_bytes));
  Gauge(all, "quorate_client_memory_limit_bytes",
        "Limit on the memory held for clients in bytes (--max-client-bytes), above which requests "
        "are rejected",
        AsDouble(metrics.client_memory_limit_bytes));
}

void AddLinks(Families& all, const PeerProber& links) {
  MetricFamily& round_trip = Family(all, "quorate_peer_round_trip_seconds",
                                    "Median round-trip time of pings to a peer over the last ten "
                                    "seconds, in seconds. Absent if no ping was answered",
                                    MetricType::Gauge);
  MetricFamily& pings =
      Family(all, "quorate_peer_pings_total", "Pings sent to a peer", MetricType::Counter);
  MetricFamily& lost =
      Family(all, "quorate_peer_lost_pings_total",
             "Pings to a peer that were not answered within five seconds", MetricType::Counter);
  MetricFamily& resent = Family(
      all, "quorate_peer_resent_packets_total",
      "TCP retransmissions on the connection that carries pings and other small messages to a peer",
      MetricType::Counter);
  MetricFamily& contact =
      Family(all, "quorate_peer_last_contact_seconds",
             "Seconds since this node last received a message from a peer", MetricType::Gauge);
  MetricFamily& offset = Family(
      all, "quorate_peer_clock_offset_seconds",
      "Offset of a peer's wall clock from this node's, in seconds. Positive if the peer is ahead",
      MetricType::Gauge);
  const auto seconds = [](raft::Duration time) {
    return static_cast<double>(time.count()) / kMicrosPerSecond;
  };
  for (const auto& [peer, link] : links.links()) {
    const Labels labels{{"peer", std::to_string(peer)}};
    if (link.round_trip) AddGauge(round_trip, seconds(*link.round_trip), labels);
    AddCounter(pings, static_cast<double>(link.pings), labels);
    AddCounter(lost, static_cast<double>(link.lost_pings), labels);
    AddCounter(resent, static_cast<double>(link.resent_packets), labels);
    if (link.last_heard) AddGauge(contact, seconds(BootTime() - *link.last_heard), labels);
    if (link.clock_offset) AddGauge(offset, seconds(*link.clock_offset), labels);
  }
}

}  // namespace quorate::server::families
