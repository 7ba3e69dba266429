#include "src/server/status/monitor.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <nlohmann/json.hpp>

#include "base/json_text.h"
#include "src/format/replies.h"
#include "src/format/valid_utf8.h"
#include "src/gateway/health/forwarding_probe.h"
#include "src/memory/heap_trimmer.h"
#include "src/node/replica.h"
#include "src/server/metrics/metrics.h"
#include "src/server/metrics/metrics_page.h"
#include "src/server/net/connection.h"
#include "src/server/peer/peer_transport.h"
#include "src/server/service/service.h"
#include "src/server/status/certificate_report.h"
#include "src/server/status/log_batch_history.h"
#include "src/server/status/replica_verifier.h"
#include "src/server/status/restart_log.h"
#include "src/server/status/status.h"
#include "src/server/util/clock.h"
#include "src/server/util/logger.h"
#include "src/server/util/try_report.h"
#include "storage/state/global/notice_board.h"

namespace quorate::server {
namespace {

void SampleIdempotency(const Monitor::Deps& deps) {
  deps.metrics.idempotency_bytes = deps.replica.state().sessions().idempotency.bytes;
  deps.metrics.max_idempotency_bytes = deps.service.limits().max_idempotency_bytes;
}

void SampleMemory(const memory::Pools& pools, Metrics& metrics) {
  using memory::Port;
  const memory::Pool& clients = *pools.clients;
  metrics.client_memory_bytes = clients.used(Port::kNative);
  metrics.client_memory_limit_bytes = clients.limit(Port::kNative);
  auto& use = metrics.memory_use;
  use["native_clients"] = clients.used(Port::kNative) + clients.used(Port::kSockets);
  use["http_clients"] = clients.used(Port::kHttp);
  use["etcd_clients"] = clients.used(Port::kEtcd);
  use["reserve"] = pools.reserve->used();
}

void SampleMemory(const Replica& replica, const PeerQueues& queues, Metrics& metrics) {
  const storage::MemoryUse state = replica.state().memory();
  auto& use = metrics.memory_use;
  use["record_cache"] = state.record_cache;
  use["block_cache"] = state.block_cache;
  use["memtables"] = state.memtables;
  use["recent_changes"] = state.recent_changes;
  use["sessions"] = replica.state().sessions().memory_bytes;
  use["replication"] = replica.core().log().cached_bytes();
  for (const auto& [peer, bytes] : queues) use["replication"] += bytes;
}

constexpr std::size_t kDefaultSeconds = 60;

std::optional<std::uint64_t> ToNumber(std::string_view text) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  const bool valid = error == std::errc() && end == text.data() + text.size();
  return valid ? std::optional(number) : std::nullopt;
}

// The fields are those of `quorate --json global list`.
std::string DescribeGlobalPrefixes(const storage::NoticeBoard* board) {
  quorate::Json json = {{"prefixes", quorate::Json::array()}, {"wait_ms", nullptr}};
  if (const auto settings = board != nullptr ? board->settings() : nullptr) {
    for (const std::string& prefix : settings->prefixes) {
      AddBytes(json["prefixes"].emplace_back(), "prefix", prefix);
    }
    json["wait_ms"] = InMilliseconds(settings->wait);
  }
  return JsonText(json) + "\n";
}

}  // namespace

// A state of unknown age, as during the replay after a restart, may lack any number of keys.
void Monitor::CountKeys() {
  const Replica& replica = deps_.replica;
  const raft::Time now = BootTime();
  const auto age = replica.reads().AgeAt(replica.state().applied().index, now);
  if (age && !replica.core().state_lost()) key_count_.Sweep(replica.shared_state(), now - *age);
}

void Monitor::SampleKeys() {
  if (const std::optional<storage::KeyCount>& count = key_count_.Latest()) {
    deps_.metrics.keys = Metrics::Keys{count->keys, count->exact, BootTime() - count->as_of};
  }
}

std::string Monitor::ForwardingFailure() const {
  return deps_.forwarding != nullptr ? deps_.forwarding->failure() : "";
}

wire::NodeStatus Monitor::Status() const {
  const auto access = deps_.replica.state().access();
  const bool open = deps_.exposure.IsOpenToAll(access.get());
  wire::NodeStatus status =
      BuildStatus({deps_.replica, deps_.transport, deps_.service, deps_.preferred_leader,
                   deps_.etcd_urls, deps_.started, open, ForwardingFailure(),
                   deps_.metrics.threads.DescribeStall(), deps_.metrics.replication_failure},
                  BootTime());
  if (deps_.securities.empty()) return status;
  if (const auto valid = deps_.securities.front()->ValidateForUsers(access.get()); !valid) {
    status.set_not_ready_reason(ToValidUtf8(valid.error()));
    status.set_ready(false);
  }
  return status;
}

std::string Monitor::MetricsPage() {
  deps_.service.request_log().CollectGatewayCalls();
  PeerQueues queues;
  for (const raft::Member& member : deps_.replica.core().configuration().members) {
    if (member.id == deps_.replica.core().id()) continue;
    queues[member.id] = deps_.transport.QueuedBytes(member.id);
  }
  SampleMemory(deps_.service.pools(), deps_.metrics);
  SampleMemory(deps_.replica, queues, deps_.metrics);
  SampleKeys();
  SampleIdempotency(deps_);
  deps_.metrics.watches = deps_.service.watches();
  deps_.metrics.engine = deps_.replica.state().stats();
  const storage::SessionStats sessions = deps_.replica.state().sessions();
  deps_.metrics.expired_leases = sessions.expired_leases;
  deps_.metrics.expired_keys = sessions.expired_keys;
  deps_.metrics.expiry_late_us = sessions.late_us;
  return FormatMetrics(deps_.metrics, Status(), queues, deps_.transport.prober());
}

std::string Monitor::EtcdMetricsPage() const {
  const raft::Raft& core = deps_.replica.core();
  wire::NodeStatus status = Status();
  // A voter forgets a silent leader when it campaigns, which a learner never does.
  const bool silent = BootTime() - core.leader_heard() > 2 * core.options().election;
  if (silent && core.role() != raft::Role::kLeader) status.clear_leader();
  return FormatEtcdMetrics(deps_.metrics, status, deps_.transport.prober());
}

std::optional<std::string> Monitor::Document(std::string_view name,
                                             std::size_t max_history_bytes) const {
  if (name.starts_with('/')) name.remove_prefix(1);
  const std::size_t slash = std::min(name.find('/'), name.size());
  const std::string_view kind = name.substr(0, slash);
  const std::string_view argument = name.substr(std::min(slash + 1, name.size()));
  if (const auto filter = ParseRequestFilter(name)) {
    return deps_.service.request_log().Describe(*filter, /*viewer=*/std::nullopt);
  }
  if (name == "status") return ToJson(Status());
  if (name == "settings") return JsonText(nlohmann::json(deps_.settings)) + "\n";
  if (name == "log")
    return JsonText(nlohmann::json(deps_.log.Recent()), -1, /*only_ascii=*/true) + "\n";
  if (name == "global") return DescribeGlobalPrefixes(deps_.replica.state().notices());
  if (name == "history") return DescribeHistory(kDefaultSeconds, max_history_bytes);
  const auto number = ToNumber(argument);
  if (kind == "history" && number) return DescribeHistory(*number, max_history_bytes);
  if (kind == "entries" && number) return DescribeEntry(*number);
  if (kind == "verify" && number) return DescribeVerification(deps_.replica, *number);
  return std::nullopt;
}

std::string Monitor::DescribeHistory(std::size_t seconds, std::size_t max_bytes) const {
  const raft::Time now = BootTime();
  const std::string restarts = deps_.restart_log ? deps_.restart_log->ToJson(now) : "[]";
  return history_.ToJson(seconds, now, restarts, max_bytes,
                         DescribeClientCertificates(deps_.securities, now));
}

std::string Monitor::DescribeEntry(raft::Index index) const {
  using std::chrono::milliseconds;
  nlohmann::ordered_json json = {{"node", deps_.replica.core().id()}, {"index", index}};
  if (const LogBatch* batch = deps_.log_batches.Find(index)) {
    const auto since = batch->at.time_since_epoch();
    json["synced_at_ms"] = std::chrono::duration_cast<milliseconds>(since).count();
    json["sync_us"] = batch->took.count();
    json["entries"] = batch->entries;
  }
  return JsonText(json) + "\n";
}

void Monitor::Sweep(raft::Duration loop_delay, const LoopStalls& stalls) {
  CountKeys();
  SampleKeys();
  SampleIdempotency(deps_);
  table_shortage_.Check(BootTime(), deps_.log);
  clocks_.Sweep(deps_.transport.prober().links(), BootTime(), deps_.log);
  deps_.metrics.resident_bytes = memory::ResidentBytes();
  deps_.metrics.joint_configuration = deps_.replica.core().configuration().joint();
  deps_.metrics.state_lost = deps_.replica.core().state_lost();
  deps_.metrics.directory_error = deps_.replica.disk().directory_error();
  deps_.metrics.out_of_inodes = deps_.replica.disk().out_of_inodes();
  const auto recorded = TryReport([&] {
    history_.Record({deps_.metrics, Status(), deps_.transport.prober(),
                     deps_.service.request_log().top_load(), BootTime(), loop_delay, stalls,
                     !ForwardingFailure().empty(), deps_.transport.strangers()});
  });
  deps_.metrics.conflicts.StartInterval();
  if (!recorded) deps_.log.Warn("statistics were not recorded", {{"reason", recorded.error()}});
}

}  // namespace quorate::server
