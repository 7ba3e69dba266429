#include "src/server/status/stats_history.h"

#include <algorithm>
#include <chrono>
#include <format>
#include <nlohmann/json.hpp>
#include <numeric>
#include <string_view>

#include "base/json_text.h"
#include "src/server/protocol/operations.h"

namespace quorate::server {
namespace {

using Json = nlohmann::ordered_json;

// Names chosen by clients may be long, and are truncated to keep the history small.
constexpr std::size_t kKeptNameBytes = 32;

std::uint64_t CountOf(const LatencyHistogram& histogram) {
  return std::accumulate(histogram.counts.begin(), histogram.counts.end(), std::uint64_t{0});
}

void Add(LatencyHistogram& to, const LatencyHistogram& from) {
  for (std::size_t i = 0; i < to.counts.size(); ++i) to.counts[i] += from.counts[i];
  to.sum += from.sum;
}

LatencyHistogram Since(const LatencyHistogram& before, const LatencyHistogram& now) {
  LatencyHistogram between = now;
  for (std::size_t i = 0; i < now.counts.size(); ++i) between.counts[i] -= before.counts[i];
  between.sum -= before.sum;
  return between;
}

// Returns the upper bound, in microseconds, of the bucket that contains the quantile.
std::uint64_t Quantile(const LatencyHistogram& histogram, double fraction) {
  const auto count = static_cast<double>(CountOf(histogram));
  std::uint64_t below = 0;
  for (std::size_t i = 0; i < LatencyHistogram::kBuckets; ++i) {
    below += histogram.counts[i];
    if (static_cast<double>(below) >= fraction * count) return LatencyHistogram::UpperBound(i);
  }
  return LatencyHistogram::UpperBound(LatencyHistogram::kBuckets);
}

Json LatencyJson(const LatencyHistogram& times) {
  const std::uint64_t count = CountOf(times);
  if (count == 0) return {{"count", 0}};
  return {{"count", count},
          {"mean_us", times.sum / count},
          {"p50_us", Quantile(times, 0.5)},
          {"p99_us", Quantile(times, 0.99)}};
}

// Sets `field` to the increases of the gateways' two stages, unless there are none.
void AddGatewayWaits(Json& json, const char* field,
                     const std::array<std::uint64_t, kStages>& before,
                     const std::array<std::uint64_t, kStages>& now) {
  for (const Stage stage : {Stage::kGateway, Stage::kMemory}) {
    const auto i = static_cast<std::size_t>(stage);
    if (now[i] > before[i]) json[field][ToString(stage)] = now[i] - before[i];
  }
}

// Adds the mean time of each stage, over all requests, to the latency summary. A gateway's waits
// are totals, because another node may have counted the requests.
Json RequestLatencyJson(const LatencyHistogram& times,
                        const std::array<std::uint64_t, kStages>& before,
                        const std::array<std::uint64_t, kStages>& now) {
  Json json = LatencyJson(times);
  const std::uint64_t count = CountOf(times);
  AddGatewayWaits(json, "waits_us", before, now);
  if (count == 0) return json;
  Json& stages = json["stages_us"] = Json::object();
  for (std::size_t i = 0; i < kStages; ++i) {
    const auto stage = static_cast<Stage>(i);
    const std::uint64_t mean = (now[i] - before[i]) / count;
    if (mean > 0 && stage != Stage::kGateway && stage != Stage::kMemory) {
      stages[ToString(stage)] = mean;
    }
  }
  return json;
}

// Omits the levels without reads.
Json ReadLevelsJson(const std::array<LatencyHistogram, kLevels>& before,
                    const std::array<LatencyHistogram, kLevels>& now) {
  Json json = Json::object();
  for (std::size_t i = 0; i < kLevels; ++i) {
    const LatencyHistogram times = Since(before[i], now[i]);
    if (CountOf(times) > 0) json[ToString(static_cast<Level>(i))] = LatencyJson(times);
  }
  return json;
}

Json TopEntryJson(const HeavyHitters& all) {
  const HeavyHitters::Entry& top = all.Top();
  return {{"name", top.name.substr(0, kKeptNameBytes)},
          {"count", top.count},
          {"of", all.total()},
          {"requests", top.requests}};
}

// Splits an instance such as "10.0.0.7 2yaj9 name" into its address and the rest.
Json TopInstanceJson(const HeavyHitters& all) {
  Json top = TopEntryJson(all);
  const std::string& name = all.Top().name;
  const std::size_t space = std::min(name.find(' '), name.size());
  top["name"] = name.substr(std::min(space + 1, name.size()), 2 * kKeptNameBytes);
  top["from"] = name.substr(0, space);
  return top;
}

// Reports one half of an entry such as "put name".
Json TopEntryPartJson(const HeavyHitters& all, bool operation) {
  Json top = TopEntryJson(all);
  const std::string name = top["name"];
  const std::size_t space = std::min(name.find(' '), name.size());
  top["name"] = operation ? name.substr(0, space) : name.substr(std::min(space + 1, name.size()));
  return top;
}

void AddConflictFields(std::uint64_t failed_comparisons, const ConflictTracker& conflicts,
                       Json& second) {
  // An operator must be able to find this key, and many keys share their first kKeptNameBytes.
  constexpr std::size_t kKeptKeyBytes = 128;
  if (failed_comparisons > 0) second["failed_comparisons"] = failed_comparisons;
  if (conflicts.total() == 0) return;
  const ConflictTracker::Busiest busiest = conflicts.FindBusiest();
  // A support bundle removes every field with the name "key".
  second["conflicts"] = {{"key", std::string(busiest.key.substr(0, kKeptKeyBytes))},
                         {"count", busiest.conflicts},
                         {"of", conflicts.total()},
                         {"writers", busiest.writers}};
}

void AddDelays(const RequestLog::Delays& delays, Json& second) {
  if (delays.blocker == nullptr) return;
  const Blocker& blocker = *delays.blocker;
  second["delays"] = {{"operation", blocker.activity},
                      {"key", blocker.key.text()},
                      {"user", blocker.user},
                      {"client", blocker.client.substr(0, kKeptNameBytes)},
                      {"request_id", blocker.request_id},
                      {"longest_us", delays.longest.count()}};
}

// Returns the causes of the rejections since `before`, each with its count and latest message.
Json RejectionsJson(const decltype(Rejections::counts)& before, const Rejections& now,
                    std::uint64_t http_rejections, std::uint64_t etcd_rejections) {
  Json json = Json::object();
  for (std::size_t i = 0; i < before.size(); ++i) {
    if (now.counts[i] == before[i]) continue;
    json[kRejectionCauseNames[i]] = {{"count", now.counts[i] - before[i]},
                                     {"message", now.latest_messages[i]}};
  }
  if (http_rejections > 0) {
    json["http"] = {{"count", http_rejections}, {"message", "the HTTP port has reached a limit"}};
  }
  if (etcd_rejections > 0) {
    json["etcd"] = {{"count", etcd_rejections}, {"message", "the etcd port has reached a limit"}};
  }
  return json;
}

Json KeyHistoryJson(const wire::HistoryStatus& history) {
  return {{"floor", history.floor()},         {"removed_below", history.removed_below()},
          {"changes", history.changes()},     {"bytes", history.bytes()},
          {"max_bytes", history.max_bytes()}, {"retention_us", history.retention_us()}};
}

const char* RepairStepName(RepairStatus::Step step) {
  switch (step) {
    case RepairStatus::Step::kNeedsSource:
      return "needs_source";
    case RepairStatus::Step::kNeedsSpace:
      return "needs_space";
    case RepairStatus::Step::kFetching:
      return "fetching";
    case RepairStatus::Step::kReplaying:
      return "replaying";
    case RepairStatus::Step::kRetrying:
      return "retrying";
  }
  return "";
}

void AddRepairFields(const Metrics& metrics, Json& second) {
  if (metrics.just_repaired) second["repaired"] = true;
  if (metrics.apply_stopped) second["apply_stopped"] = true;
  if (metrics.corruption.empty()) return;
  second["corruption"] = metrics.corruption;
  second["repair"] = {{"step", RepairStepName(metrics.repair.step)},
                      {"needed_bytes", metrics.repair.needed_bytes},
                      {"failure", metrics.repair.failure}};
}

void AddCapacityFields(const Metrics& metrics, Json& sample) {
  if (const auto& keys = metrics.keys) {
    sample["keys"] = {
        {"count", keys->count}, {"exact", keys->exact}, {"age_ms", keys->age.count() / 1000}};
  }
  if (metrics.idempotency_bytes != 0) {
    sample["idempotency"] = {{"bytes", metrics.idempotency_bytes},
                             {"max_bytes", metrics.max_idempotency_bytes}};
  }
  if (metrics.resident_bytes == 0) return;
  sample["memory"] = {{"bytes", metrics.resident_bytes}, {"budget_bytes", metrics.memory_budget}};
}

Json Microseconds(const std::optional<raft::Duration>& time) {
  return time ? Json(time->count()) : Json();
}

void AddTrafficFields(const LinkStats& link, Json& json) {
  json["resent_packets"] = link.resent_packets;
  json["sent_packets"] = link.sent_packets;
  if (link.spurious_packets != 0) json["spurious_packets"] = link.spurious_packets;
  json["delivered_bytes"] = link.delivered_bytes;
  json["queued_bytes"] = link.queued_bytes;
  if (link.transfer_round_trip) json["transfer_round_trip_us"] = link.transfer_round_trip->count();
}

void AddHandshakeFields(const LinkStats& link, Json& json) {
  if (!link.rejection.reason.empty()) json["rejection"] = link.rejection.reason;
  if (link.rejection.other_cluster) json["other_cluster"] = true;
  if (link.rejection.wrong_directory) json["wrong_directory"] = true;
  if (link.rejection.too_old) json["too_old"] = true;
  if (link.rejection.unconfirmed) json["unconfirmed"] = true;
  if (!link.moved_to.empty()) json["moved_to"] = link.moved_to;
}

void AddStrangers(const std::vector<Stranger>& strangers, Json& second) {
  for (const Stranger& stranger : strangers) {
    second["strangers"].push_back({{"claims", stranger.claims},
                                   {"address", stranger.address},
                                   {"reason", stranger.reason},
                                   {"certain", stranger.certain}});
  }
}

Json PeerStatsJson(const wire::NodeStatus& status, const PeerProber& prober, const Metrics& metrics,
                   raft::Time now) {
  Json peers = Json::array();
  const auto since = [now](const std::optional<raft::Time>& time) {
    return time ? Json((now - *time).count() / 1000) : Json();
  };
  for (const wire::PeerStatus& peer : status.peers()) {
    Json json = {{"id", peer.id()}, {"connected", peer.connected()}};
    if (!peer.state().empty()) json.update({{"lag", peer.lag()}, {"match", peer.match()}});
    if (const auto stall = metrics.link_stalls.find(peer.id());
        stall != metrics.link_stalls.end()) {
      json["stalled_ms"] = stall->second.count() / 1000;
    }
    if (const auto found = prober.links().find(peer.id()); found != prober.links().end()) {
      const LinkStats& link = found->second;
      json["round_trip_us"] = Microseconds(link.round_trip);
      json["quickest_us"] = Microseconds(link.min_round_trip);
      json["slowest_us"] = Microseconds(link.max_round_trip);
      json["pings"] = link.pings;
      json["lost_pings"] = link.lost_pings;
      AddTrafficFields(link, json);
      json["heard_ms"] = since(link.last_heard);
      json["answered_ms"] = since(link.last_pong);
      json["clock_us"] = Microseconds(link.clock_offset);
      if (link.placement.fitness == Fitness::kShuttingDown) json["stopping"] = true;
      if (link.placement.boot_id != 0) json["crashes"] = link.crashes;
      if (link.clean_restarts != 0) json["clean_restarts"] = link.clean_restarts;
      AddHandshakeFields(link, json);
    }
    peers.push_back(std::move(json));
  }
  return peers;
}

void AddCertificateFields(const Metrics& metrics, std::chrono::duration<double> wall,
                          Json& second) {
  if (!metrics.own_certificates.expiry) return;
  const auto add_days = [wall](Json& to, const char* name,
                               std::optional<std::chrono::sys_seconds> date) {
    if (date) to[name] = (date->time_since_epoch() - wall) / std::chrono::days(1);
  };
  add_days(second, "certificate_days", metrics.own_certificates.expiry);
  add_days(second, "authority_days", metrics.authorities.expiry);
  Json expiring = Json::object();
  add_days(expiring, "certificate_days", metrics.own_certificates.warned_expiry);
  add_days(expiring, "authority_days", metrics.authorities.warned_expiry);
  second["expiring"] = std::move(expiring);
  if (!metrics.lost_hosts.empty()) second["lost_hosts"] = metrics.lost_hosts;
  if (!metrics.authority_errors.empty()) second["authority_errors"] = metrics.authority_errors;
}

}  // namespace

StatsHistory::Totals StatsHistory::Sum(const Metrics& metrics) {
  Totals totals;
  totals.syncs = metrics.log_sync;
  totals.log_bytes = metrics.log_batch_bytes.sum;
  totals.leader_changes = metrics.leader_changes;
  totals.failed_comparisons = metrics.failed_comparisons;
  totals.rejected =
      std::accumulate(metrics.refusals.begin(), metrics.refusals.end(), totals.rejected);
  totals.rejections = metrics.rejections.counts;
  for (const std::uint64_t count : metrics.http.rejections) totals.http_rejections += count;
  for (const std::uint64_t count : metrics.etcd.load.rejections) totals.etcd_rejections += count;
  totals.long_waits = metrics.long_waits;
  totals.slow = std::accumulate(metrics.slow.begin(), metrics.slow.end(), totals.slow);
  for (const std::uint64_t reads : metrics.reads[static_cast<std::size_t>(Level::kEventual)]) {
    totals.eventual_reads += reads;
  }
  for (std::size_t number = 0; number < Operations().size(); ++number) {
    const Operation& operation = Operations()[number];
    if (operation.kind == Operation::Kind::kOther) continue;
    const bool reads = operation.kind == Operation::Kind::kRead;
    for (const LatencyHistogram& took : metrics.requests[number].latency) {
      Add(reads ? totals.reads : totals.writes, took);
    }
    for (std::size_t level = 0; reads && level < kLevels; ++level) {
      Add(totals.read_levels[level], metrics.requests[number].latency[level]);
    }
    for (const std::uint64_t timeouts : metrics.requests[number].timeouts)
      totals.timeouts += timeouts;
    for (const auto outcome : {Outcome::kDone, Outcome::kTimedOut}) {
      const auto& times = metrics.stages[number][static_cast<std::size_t>(outcome)];
      auto& stages = reads ? totals.read_stages : totals.write_stages;
      for (std::size_t stage = 0; stage < kStages; ++stage) stages[stage] += times[stage].sum;
    }
  }
  return totals;
}

void StatsHistory::Record(const Sources& from) {
  using std::chrono::milliseconds;
  const auto wall = std::chrono::system_clock::now().time_since_epoch();
  const wire::NodeStatus& status = from.status;
  const Totals now = Sum(from.metrics);
  Json second = {{"at_ms", std::chrono::duration_cast<milliseconds>(wall).count()},
                 {"late_ms", from.loop_delay.count() / 1000},
                 {"term", status.term()},
                 {"role", status.role()},
                 {"leader", status.leader()},
                 {"leader_changes", now.leader_changes - previous_.leader_changes},
                 {"commit", status.commit()},
                 {"applied", status.applied()},
                 {"age_ms", nullptr},
                 {"writes", RequestLatencyJson(Since(previous_.writes, now.writes),
                                               previous_.write_stages, now.write_stages)},
                 {"reads", RequestLatencyJson(Since(previous_.reads, now.reads),
                                              previous_.read_stages, now.read_stages)},
                 {"read_levels", ReadLevelsJson(previous_.read_levels, now.read_levels)},
                 {"eventual_reads", now.eventual_reads - previous_.eventual_reads},
                 {"late", now.timeouts - previous_.timeouts},
                 {"refused", now.rejected - previous_.rejected},
                 {"slow", now.slow - previous_.slow},
                 {"syncs", LatencyJson(Since(previous_.syncs, now.syncs))},
                 {"client", TopEntryJson(from.loads.clients)},
                 {"key", TopEntryJson(from.loads.keys)},
                 {"instance", TopInstanceJson(from.loads.instances)},
                 {"large", TopEntryJson(from.loads.large)},
                 {"client_bytes", TopEntryPartJson(from.loads.large, /*operation=*/false)},
                 {"operation_bytes", TopEntryPartJson(from.loads.large, /*operation=*/true)},
                 {"peers", PeerStatsJson(status, from.prober, from.metrics, from.now)}};
  AddCertificateFields(from.metrics, wall, second);
  AddGatewayWaits(second, "long_waits", previous_.long_waits, now.long_waits);
  Json rejections = RejectionsJson(previous_.rejections, from.metrics.rejections,
                                   now.http_rejections - previous_.http_rejections,
                                   now.etcd_rejections - previous_.etcd_rejections);
  if (!rejections.empty()) second["rejections"] = std::move(rejections);
  if (status.history().enabled() || status.history().changes() > 0) {
    second["history"] = KeyHistoryJson(status.history());
  }
  AddConflictFields(now.failed_comparisons - previous_.failed_comparisons, from.metrics.conflicts,
                    second);
  AddDelays(from.loads.delays, second);
  AddCapacityFields(from.metrics, second);
  AddStrangers(from.strangers, second);
  if (from.metrics.joint_configuration) second["joint"] = true;
  if (from.metrics.state_lost) second["state_lost"] = true;
  for (const auto& [thread, delay] : from.metrics.threads.Stalled()) {
    second["stalled_threads"][thread] = delay.count();
  }
  if (!from.metrics.directory_error.empty()) {
    second["directory_error"] = from.metrics.directory_error;
  }
  AddRepairFields(from.metrics, second);
  if (from.metrics.out_of_inodes) second["out_of_inodes"] = true;
  if (from.cannot_forward) second["cannot_forward"] = true;
  if (from.metrics.transfers_for_replication > 0) {
    second["gave_way"] = from.metrics.transfers_for_replication;
  }
  if (!from.metrics.differing_peers.empty()) {
    second["differing_peers"] = from.metrics.differing_peers;
  }
  second["stall_ms"] = from.stalls.longest.count() / 1000;
  if (from.stalls.cpu_wait) second["cpu_wait_ms"] = from.stalls.cpu_wait->count() / 1000;
  if (status.disk_stuck()) second["disk_stuck"] = true;
  if (status.disk_full()) second["disk_full"] = true;
  if (status.database_full()) second["database_full"] = true;
  if (status.frozen()) second["frozen"] = true;
  if (status.has_age_us()) second["age_ms"] = (status.age_us() + 999) / 1000;
  second["syncs"]["bytes"] = now.log_bytes - previous_.log_bytes;
  from.loads.Clear();
  previous_ = now;
  node_ = status.id();
  recorded_at_ = from.now;
  if (seconds_.size() == kSeconds) seconds_.pop_front();
  seconds_.push_back(JsonText(second));
}

std::string StatsHistory::ToJson(std::size_t seconds, raft::Time now, const std::string& restarts,
                                 std::size_t max_bytes,
                                 const std::string& client_certificates) const {
  constexpr std::string_view kSeparator = ",\n";
  const auto sampled_ms_ago = seconds_.empty() ? 0 : (now - recorded_at_).count() / 1000;
  const std::string tail =
      std::format("],\"sampled_ms_ago\":{},\"restarts\":{},\"client_certificates\":{}}}\n",
                  sampled_ms_ago, restarts, client_certificates);
  std::string out = std::format("{{\"node\":{},\"seconds\":[", node_);
  std::size_t skipped = seconds_.size();
  std::size_t bytes = out.size() + tail.size();
  while (skipped > 0 && seconds_.size() - skipped < seconds) {
    bytes += seconds_[skipped - 1].size() + kSeparator.size();
    if (bytes > max_bytes) break;
    --skipped;
  }
  for (std::size_t i = skipped; i < seconds_.size(); ++i) {
    if (i != skipped) out += kSeparator;
    out += seconds_[i];
  }
  return out + tail;
}

}  // namespace quorate::server
