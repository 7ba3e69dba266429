#include "src/server/tracing/request_log.h"

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/json_text.h"
#include "client/proto/wire.pb.h"
#include "src/node/read/freshness.h"
#include "src/node/replica.h"
#include "src/server/metrics/metrics.h"
#include "src/server/protocol/operations.h"
#include "src/server/protocol/service_limits.h"
#include "src/server/tracing/tracer.h"
#include "src/server/util/clock.h"
#include "storage/state/global/notice_board.h"

namespace quorate::server {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::size_t kMaxRecords = 1024;
constexpr std::size_t kMaxListedRequests = 50;
constexpr raft::Duration kOthersSpacing{1'000};
constexpr std::uint32_t kLoadSampleInterval = 8;
constexpr std::size_t kLargeRequestBytes = 32 << 10;  // request plus reply
constexpr std::size_t kLongScanBytes = 2 << 20;       // read by the scan's earlier pages
// `quorate doctor` reports such waits. A full queue that moves normally has much shorter ones.
constexpr raft::Duration kLongWait = std::chrono::seconds(1);

double InMillis(raft::Duration duration) {
  return static_cast<double>(duration.count()) / 1000;
}

bool IsWrite(const Operation& operation) {
  return operation.Supports(Level::kCommit);
}

// Formats the stages that took at least 50 us: "sync 61.2 ms, quorum 0.3 ms".
std::string FormatStageTimes(const Stages& stages) {
  std::string text;
  for (std::size_t i = 0; i < kStages; ++i) {
    const auto stage = static_cast<Stage>(i);
    if (stages[stage] < raft::Duration(50)) continue;
    text += fmt::format("{}{} {:.1f} ms", text.empty() ? "" : ", ", ToString(stage),
                        InMillis(stages[stage]));
  }
  return text;
}

std::int64_t SinceEpoch(std::chrono::system_clock::time_point at) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(at.time_since_epoch()).count();
}

Json ToJson(const RequestRecord& record) {
  Json json = {{"request_id", record.request_id},
               {"at_ms", SinceEpoch(record.at)},
               {"client", record.client},
               {"operation", record.operation->name},
               {"consistency", ToString(record.level)},
               {"key", record.key.text()},
               {"took_us", record.took.count()},
               {"because", ToString(record.stages.Longest())},
               {"stages_us", Json::object()}};
  for (std::size_t i = 0; i < kStages; ++i) {
    const auto stage = static_cast<Stage>(i);
    const raft::Duration took = record.stages[stage];
    if (took.count() > 0) json["stages_us"][ToString(stage)] = took.count();
  }
  if (record.trace) json["trace_id"] = FormatTraceId(record.trace);
  if (record.is_gateway_call) json["port"] = record.client;
  if (record.index != 0) json["index"] = record.index;
  if (record.quorum_by != raft::kNoNode) json["quorum_by"] = record.quorum_by;
  if (record.error.code() != wire::OK) {
    json["error"] = {{"code", wire::Code_Name(record.error.code())},
                     {"message", record.error.message()}};
  }
  return json;
}

// `id` is the request id or trace id by which the record was found.
Json ToJson(const ReadIndexRecord& record, std::string_view id) {
  const auto& requests = record.origins.request_ids;
  const bool named = std::ranges::find(requests, id) != requests.end();
  return {{named ? "request_id" : "trace_id", id},
          {"at_ms", SinceEpoch(record.at)},
          {"operation", "confirm"},
          {"asked_by", record.asked_by},
          {"took_us", record.took.count()},
          {"granted", record.granted}};
}

RequestRecord RecordOf(const GatewayCall& call) {
  return {.at = call.at,
          .request_id = std::string(call.report.request_id.view()),
          .trace = call.trace,
          .client = std::string(call.report.port),
          .operation = call.operation,
          .level = IsWrite(*call.operation) ? Level::kCommit : Level::kNone,
          .key = KeyPrefix(call.report.key.view()),
          .took = call.took,
          .stages = call.stages,
          .error = call.error(),
          .is_gateway_call = true};
}

// Only the waits are counted, because the native requests count the rest.
void ObserveWaits(const GatewayCall& call, Metrics& metrics) {
  Stages waits = call.stages;
  waits[Stage::kServe] = {};
  Outcome outcome = Outcome::kDone;
  if (call.report.outcome == gateway::CallReport::Outcome::kTimedOut) outcome = Outcome::kTimedOut;
  if (call.report.outcome == gateway::CallReport::Outcome::kRejected) outcome = Outcome::kRejected;
  metrics.ObserveStages(*call.operation, outcome, waits);
  if (call.waited() >= kLongWait) {
    ++metrics.long_waits[static_cast<std::size_t>(waits.Longest())];
  }
}

// A gateway does not know which writes were global, so each is allowed their wait.
bool WasServedSlowly(const GatewayCall& call, raft::Duration threshold, const Replica& replica) {
  const bool answered = call.report.outcome == gateway::CallReport::Outcome::kAnswered;
  if (!answered || call.report.is_open_ended || call.took < threshold) return false;
  const storage::NoticeBoard* const board = replica.state().notices();
  const auto global = board != nullptr && IsWrite(*call.operation) ? board->settings() : nullptr;
  return global == nullptr || call.took >= threshold + global->wait + 2 * ClockError(global->wait);
}

bool IsRetryOf(const RequestRecord& later, const RequestRecord& earlier) {
  return later.error.code() != wire::OK && later.error.code() == earlier.error.code() &&
         !later.request_id.empty() && later.request_id == earlier.request_id &&
         later.operation == earlier.operation && later.key.text() == earlier.key.text();
}

// The shared record has the times of the slowest attempt, which is often not the last one.
void AddEarlierAttempt(Json& json, const RequestRecord& earlier) {
  json["attempts"] = json.value("attempts", 1) + 1;
  json["first_at_ms"] = SinceEpoch(earlier.at);
  if (earlier.took.count() <= json.value("took_us", std::int64_t{0})) return;
  const Json slower = ToJson(earlier);
  for (const char* field : {"took_us", "because", "stages_us"}) json[field] = slower.at(field);
}

// Lists the most recent records first. Attempts of one request that failed with the same error
// share a record, so that retries do not crowd out other requests.
Json ListWithoutRetries(const std::deque<RequestRecord>& records) {
  Json list = Json::array();
  std::vector<const RequestRecord*> listed;
  for (std::size_t i = records.size(); i > 0; --i) {
    const RequestRecord& record = records[i - 1];
    const auto later = std::ranges::find_if(
        listed, [&](const RequestRecord* one) { return IsRetryOf(*one, record); });
    if (later != listed.end()) {
      AddEarlierAttempt(list[static_cast<std::size_t>(later - listed.begin())], record);
    } else if (listed.size() < kMaxListedRequests) {
      listed.push_back(&record);
      list.push_back(ToJson(record));
    }
  }
  return list;
}

// A failed comparison and a result limit are normal and may be frequent, so they are not notable.
bool IsNotable(const wire::Error& error, bool slow) {
  return slow || (error.code() != wire::OK && error.code() != wire::COMPARE_FAILED &&
                  error.cause() != wire::CAUSE_RESULT_LIMIT);
}

// The gateways run on this node.
class DirectReadClient final : public Client {
 public:
  DirectReadClient() {
    host = "127.0.0.1";
    is_new = false;
  }
  void Close(const wire::Error& /*why*/) override {}
};

}  // namespace

RequestLog::RequestLog(const Deps& deps)
    : deps_(deps),
      slow_detectors_(Operations().size()),
      read_index_log_(deps.log, deps.limits, deps.tracer),
      gateway_calls_(kMaxRecords) {
  direct_request_.client = std::make_shared<DirectReadClient>();
}

// Rejected requests are not passed here: they are fast, and would distort the usual latency.
bool RequestLog::IsSlow(const Request& request, raft::Duration took) {
  const Operation& operation = *request.operation;
  if (operation.kind == Operation::Kind::kOther) return false;
  return slow_detectors_[IndexOf(operation)].ObserveIsSlow(took, deps_.limits.slow_request);
}

// Empty unless the request is a write.
Milestones RequestLog::MilestonesOf(const Request& request) const {
  if (!IsWrite(*request.operation)) return {};
  const Timeline& timeline = deps_.replica.timeline();
  return request.index != 0 ? timeline.ForIndex(request.index)
                            : timeline.ForWriteReceivedAt(
                                  std::max(request.received, request.global_wait.released));
}

void RequestLog::Record(const Request& request, const wire::Error* error, std::size_t reply_bytes) {
  RecordAt(BootTime(), request, error, reply_bytes, last_other_);
}

void RequestLog::RecordDirectRead(const DirectRead& read) {
  ++deps_.metrics.direct_reads;
  deps_.metrics.ObserveRead(read.level, read.decision);
  if (read.age) deps_.metrics.ObserveAge(read.level, *read.age);
  Request& request = direct_request_;
  request.client->name = read.client.view();
  request.type = read.type;
  request.operation = &OperationOf(read.type);
  request.level = read.level;
  request.received = read.received;
  request.bytes = read.request_bytes;
  request.request_id = read.request_id.view();
  request.trace = read.trace;
  request.key = read.key;
  request.stages[Stage::kConfirm] = read.confirmation;
  RecordAt(read.ended, request, /*error=*/nullptr, read.reply_bytes, last_direct_read_);
}

void RequestLog::RecordAt(raft::Time now, const Request& request, const wire::Error* error,
                          std::size_t reply_bytes, raft::Time& last_retained) {
  const raft::Duration took = now - request.received;
  const Operation& operation = *request.operation;
  const bool timed_out = error != nullptr && now >= request.deadline;
  const bool rejected = error != nullptr && !timed_out;
  const Milestones milestones = MilestonesOf(request);
  Stages stages = IsWrite(operation)
                      ? StagesOf(milestones, request.received, now, request.global_wait)
                      : request.stages;
  if (IsWrite(operation)) {  // a write waits for memory while it is queued
    stages[Stage::kMemory] = std::min(request.stages[Stage::kMemory], stages[Stage::kQueue]);
    stages[Stage::kQueue] -= stages[Stage::kMemory];
  }
  stages.Complete(took);
  const bool slow = !rejected && IsSlow(request, took - stages.planned);

  Sample(request, request.bytes + reply_bytes);
  if (!rejected) deps_.metrics.ObserveRequest(operation, request.level, took, timed_out);
  const Outcome outcome = timed_out  ? Outcome::kTimedOut
                          : rejected ? Outcome::kRejected
                                     : Outcome::kDone;
  deps_.metrics.ObserveStages(operation, outcome, stages);
  if (slow) ++deps_.metrics.slow[static_cast<std::size_t>(stages.Longest())];
  if (stages[Stage::kMemory] >= kLongWait) {
    ++deps_.metrics.long_waits[static_cast<std::size_t>(Stage::kMemory)];
  }
  wire::TraceContext trace = request.trace;
  if (deps_.tracer != nullptr) {
    trace =
        deps_.tracer->RecordRequest({request, milestones, stages, now, error, reply_bytes, slow});
  }

  const bool first = std::exchange(request.client->is_new, false);
  const bool failed = error != nullptr && error->cause() != wire::CAUSE_RESULT_LIMIT;
  const bool logged = slow || failed || deps_.log.debugging();
  // The threads' direct reads do not arrive in order.
  const bool spaced = std::chrono::abs(now - last_retained) >= kOthersSpacing;
  if (!logged && !first && !spaced) return;
  RequestRecord record{.at = std::chrono::system_clock::now() - (BootTime() - now),
                       .request_id = request.request_id,
                       .trace = trace,
                       .client = request.client->name,
                       .operation = &operation,
                       .level = request.level,
                       .key = request.key,
                       .took = took,
                       .stages = stages,
                       .error = error != nullptr ? *error : wire::Error(),
                       .index = request.index,
                       .quorum_by = milestones.quorum_by};
  if (logged) Log(record, request.client->user, now);
  const bool ordinary = !first && !IsNotable(record.error, slow);
  if (ordinary && !spaced) return;
  if (ordinary) last_retained = now;
  Retain(std::move(record), slow, first);
}

void RequestLog::CollectGatewayCalls() {
  if (direct_reads_) direct_reads_([this](const DirectRead& read) { RecordDirectRead(read); });
  if (call_inbox_ != nullptr) call_inbox_->Take(reports_);
  if (reports_.empty()) return;
  const auto time_of_day = std::chrono::system_clock::now();
  const auto now = Waits::Clock::now();
  for (const gateway::CallReport& report : reports_) {
    RecordGatewayCall({report, time_of_day - (now - report.ended)});
  }
}

void RequestLog::RecordGatewayCall(GatewayCall call) {
  ObserveWaits(call, deps_.metrics);
  const auto& threshold = deps_.limits.slow_request;
  const SlowRequestDetector& detector = slow_detectors_[IndexOf(*call.operation)];
  const bool waited = call.IsSlow(threshold.value_or(detector.DefaultThreshold()), !threshold);
  if (waited) ++deps_.metrics.slow[static_cast<std::size_t>(call.stages.Longest())];
  // A call that is slow for another reason is logged, but its native requests may have counted it.
  const bool slow = waited || WasServedSlowly(call, threshold.value_or(kLongWait), deps_.replica);
  if (deps_.tracer != nullptr) call.trace = deps_.tracer->RecordGatewayCall(call, slow);
  if (!slow && !call.FailedWaiting()) return gateway_calls_.push_back(call);
  const raft::Time now = BootTime();
  RequestRecord record = RecordOf(call);
  Log(record, /*user=*/"", now);
  Retain(std::move(record), slow, /*first=*/false);
}

void RequestLog::Sample(const Request& request, std::size_t bytes) {
  const Operation& operation = *request.operation;
  if (operation.kind == Operation::Kind::kOther) return;
  const std::string& client = request.client->name;
  const bool scans = operation.frame == wire::FrameType::kScan;
  if (scans ? request.scanned_bytes >= kLongScanBytes : bytes >= kLargeRequestBytes) {
    top_load_.large.Add(fmt::format("{} {}", operation.name, client), 1, bytes);
  }
  if (++sampled_ % kLoadSampleInterval != 0) return;
  top_load_.clients.Add(client, kLoadSampleInterval, kLoadSampleInterval);
  const std::string_view instance =
      std::string_view(request.request_id).substr(0, request.request_id.find('-'));
  top_load_.instances.Add(fmt::format("{} {} {}", request.client->host, instance, client),
                          kLoadSampleInterval, kLoadSampleInterval);
  if (!request.key.empty())
    top_load_.keys.Add(request.key.text(), kLoadSampleInterval, kLoadSampleInterval);
}

void RequestLog::TopLoad::Clear() {
  for (HeavyHitters* counter : {&clients, &instances, &keys, &large}) counter->Clear();
}

void RequestLog::Log(const RequestRecord& record, const std::string& user, raft::Time now) {
  const bool failed = record.error.code() != wire::OK;
  LogLimit& limit = failed ? rejection_log_limit_ : slow_log_limit_;
  std::uint64_t suppressed = 0;
  if (!deps_.log.debugging() && !limit.Allow(now, suppressed)) return;
  const double millis = InMillis(record.took);
  const std::string stages = FormatStageTimes(record.stages);
  const std::string trace = record.trace ? FormatTraceId(record.trace) : "";
  if (deps_.log.debugging()) {
    return deps_.log.Debug("request", {{"request_id", record.request_id},
                                       {"operation", record.operation->name},
                                       {"consistency", ToString(record.level)},
                                       {"took_ms", millis},
                                       {"stages", stages},
                                       {"error", wire::Code_Name(record.error.code())}});
  }
  if (failed) {
    deps_.log.Info("request rejected", {{"request_id", record.request_id},
                                        {"client", record.client},
                                        {"user", user},
                                        {"operation", record.operation->name},
                                        {"key", record.key.text()},
                                        {"error", wire::Code_Name(record.error.code())},
                                        {"reason", record.error.message()},
                                        {"took_ms", millis},
                                        {"stages", stages},
                                        {"trace_id", trace},
                                        {"left_out", suppressed}});
  } else {
    deps_.log.Warn("slow request", {{"request_id", record.request_id},
                                    {"client", record.client},
                                    {"operation", record.operation->name},
                                    {"consistency", ToString(record.level)},
                                    {"key", record.key.text()},
                                    {"took_ms", millis},
                                    {"because", ToString(record.stages.Longest())},
                                    {"stages", stages},
                                    {"index", record.index},
                                    {"quorum_by", record.quorum_by},
                                    {"trace_id", trace},
                                    {"left_out", suppressed}});
  }
}

void RequestLog::Retain(RequestRecord record, bool slow, bool first) {
  const bool notable = IsNotable(record.error, slow);
  std::deque<RequestRecord>& records = notable ? notable_ : first ? first_requests_ : others_;
  if (records.size() == kMaxRecords) records.pop_front();
  records.push_back(std::move(record));
}

std::string RequestLog::Describe(std::string_view request_id) {
  CollectGatewayCalls();
  Json found = Json::array();
  const auto add_if_matching = [&](const RequestRecord& record) {
    const bool matches = record.request_id == request_id ||
                         (record.trace && FormatTraceId(record.trace) == request_id);
    if (matches && found.size() < kMaxListedRequests) found.push_back(ToJson(record));
  };
  const auto collect = [&](const std::deque<RequestRecord>& records) {
    std::for_each(records.rbegin(), records.rend(), add_if_matching);
  };
  if (request_id.empty()) {
    found = ListWithoutRetries(notable_);
  } else {
    collect(notable_);
    for (const GatewayCall& call : gateway_calls_) add_if_matching(RecordOf(call));
    collect(first_requests_);
    collect(others_);
    for (const ReadIndexRecord* record : read_index_log_.Find(request_id)) {
      if (found.size() < kMaxListedRequests) found.push_back(ToJson(*record, request_id));
    }
  }
  const Json json = {{"node", deps_.replica.core().id()}, {"requests", std::move(found)}};
  return JsonText(json) + "\n";
}

}  // namespace quorate::server
