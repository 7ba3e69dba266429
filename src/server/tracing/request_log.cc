#include "src/server/tracing/request_log.h"

#include <algorithm>
#include <chrono>
#include <format>
#include <nlohmann/json.hpp>
#include <optional>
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
#include "storage/state/access/access_control.h"
#include "storage/state/global/notice_board.h"

namespace quorate::server {
namespace {

constexpr raft::Duration kOthersSpacing{1'000};
constexpr std::uint32_t kLoadSampleInterval = 8;
constexpr std::size_t kLargeRequestBytes = 32 << 10;  // request plus reply
constexpr std::size_t kLongScanBytes = 2 << 20;       // read by the scan's earlier pages
// `quorate doctor` reports such waits. A full queue that moves normally has much shorter ones.
constexpr raft::Duration kLongWait = std::chrono::seconds(1);
// Shorter waits are normal under load, so their cause is not looked for.
constexpr raft::Duration kMinExplainedWait = std::chrono::milliseconds(10);
// From this wait on, an expensive request counts as delaying others.
constexpr raft::Duration kMinReportedDelay = std::chrono::milliseconds(100);

bool IsWrite(const Operation& operation) {
  return operation.Supports(Level::kCommit);
}

// The stages of a request that has ended at `now`, including its wait before it was read.
Stages CompletedStagesOf(const Request& request, const Milestones& milestones, raft::Time now,
                         raft::Duration stalled) {
  Stages stages = request.stages;
  if (IsWrite(*request.operation)) {  // a write waits for memory while it is queued
    stages = StagesOf(milestones, request.received, now, request.global_wait);
    stages[Stage::kMemory] = std::min(request.stages[Stage::kMemory], stages[Stage::kQueue]);
    stages[Stage::kQueue] -= stages[Stage::kMemory];
  }
  stages[Stage::kStall] = {};
  stages.Complete(now - request.received);
  if (stalled.count() > 0) stages.MoveToStall(stalled);
  stages[Stage::kStall] += request.stages[Stage::kStall];
  return stages;
}

// Only the waits are counted, because the native requests count the rest.
void ObserveWaits(const GatewayCall& call, Metrics& metrics) {
  Stages waits = call.stages;
  waits[Stage::kStall] = waits[Stage::kServe] = {};
  Outcome outcome = Outcome::kDone;
  if (call.report.outcome == gateway::CallReport::Outcome::kTimedOut) outcome = Outcome::kTimedOut;
  if (call.report.outcome == gateway::CallReport::Outcome::kRejected) outcome = Outcome::kRejected;
  metrics.ObserveStages(*call.operation, outcome, waits);
  if (waits[Stage::kGateway] + waits[Stage::kMemory] >= kLongWait) {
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

// A failed comparison and a result limit are normal and may be frequent, so they are not notable.
bool IsNotable(const wire::Error* error, bool slow) {
  return slow || (error != nullptr && error->code() != wire::COMPARE_FAILED &&
                  error->cause() != wire::CAUSE_RESULT_LIMIT);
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
      lines_(deps.log) {
  direct_request_.client = std::make_shared<DirectReadClient>();
}

// Rejected requests are not passed here: they are fast, and would distort the usual latency. So
// would a stall, which makes any request slow unless the operator has set a threshold.
bool RequestLog::IsSlow(const Request& request, raft::Duration took, raft::Duration stalled) {
  const Operation& operation = *request.operation;
  if (operation.kind == Operation::Kind::kOther) return false;
  const std::optional<raft::Duration>& threshold = deps_.limits.slow_request;
  return slow_detectors_[IndexOf(operation)].ObserveIsSlow(took - stalled, threshold) ||
         (threshold ? took >= *threshold : stalled >= Stall::kMinLength);
}

// Empty unless the request is a write. One that ends with OVERLOADED has never left its queue.
Milestones RequestLog::MilestonesOf(const Request& request, const wire::Error* error) const {
  if (!IsWrite(*request.operation)) return {};
  if (request.index == 0 && error != nullptr && error->code() == wire::OVERLOADED) return {};
  const Timeline& timeline = deps_.replica.timeline();
  return request.index != 0 ? timeline.ForIndex(request.index)
                            : timeline.ForWriteReceivedAt(
                                  std::max(request.received, request.global_wait.released));
}

void RequestLog::Record(const Request& request, const wire::Error* error, std::size_t reply_bytes) {
  const raft::Time now = BootTime();
  const raft::Duration stalled = deps_.stalls.LatestAt(now).OverlapWith(request.received, now);
  RecordAt(now, request, error, reply_bytes, stalled, last_other_);
}

void RequestLog::RecordDirectRead(const DirectRead& read) {
  ++deps_.metrics.direct_reads;
  deps_.metrics.ObserveRead(read.level, read.decision);
  if (read.age) deps_.metrics.ObserveAge(read.level, *read.age);
  Request& request = direct_request_;
  request.client->user = read.user.view();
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
  RecordAt(read.ended, request, /*error=*/nullptr, read.reply_bytes, /*stalled=*/{},
           last_direct_read_);
}

void RequestLog::RecordAt(raft::Time now, const Request& request, const wire::Error* error,
                          std::size_t reply_bytes, raft::Duration stalled,
                          raft::Time& last_retained) {
  const raft::Duration took = now - request.received + request.stages[Stage::kStall];
  const Operation& operation = *request.operation;
  const bool timed_out = error != nullptr && now >= request.deadline;
  const bool rejected = error != nullptr && !timed_out;
  const Milestones milestones = MilestonesOf(request, error);
  const Stages stages = CompletedStagesOf(request, milestones, now, stalled);
  const bool slow = !rejected && IsSlow(request, took - stages.planned, stages[Stage::kStall]);
  auto behind = took >= kMinExplainedWait ? FindBlocker(request, stages, now) : nullptr;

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
    trace = deps_.tracer->RecordRequest(
        {request, milestones, stages, now, error, reply_bytes, slow, behind.get()});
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
                       .user = std::string(TracedUser(request.client->user)),
                       .client = request.client->name,
                       .operation = &operation,
                       .level = request.level,
                       .key = request.key,
                       .took = took,
                       .stages = stages,
                       .behind = std::move(behind),
                       .error = error != nullptr ? *error : wire::Error(),
                       .index = request.index,
                       .quorum_by = milestones.quorum_by};
  if (IsNotable(error, slow)) return RetainNotable(std::move(record), now);
  if (logged) lines_.Write(record, /*is_quiet_user=*/false, now);
  if (first) return store_.AddFirst(std::move(record));
  if (!spaced) return;
  last_retained = now;
  store_.AddSample(std::move(record));
}

std::shared_ptr<const Blocker> RequestLog::FindBlocker(const Request& request, const Stages& stages,
                                                       raft::Time now) {
  const Stage stage = std::ranges::max({Stage::kQueue, Stage::kApply, Stage::kRead}, {},
                                       [&](Stage one) { return stages[one]; });
  const raft::Duration wait = stages[stage];
  if (wait < kMinExplainedWait || request.operation->kind == Operation::Kind::kOther) {
    return nullptr;
  }
  const BlockerLog& blockers = stage == Stage::kRead ? read_blockers_ : write_blockers_;
  const auto [blocker, delay] =
      blockers.Find(request, wait, /*includes_rests=*/stage == Stage::kQueue, now);
  if (blocker != nullptr && blocker->is_expensive && delay >= kMinReportedDelay &&
      delay > top_load_.delays.longest && !blocker->IsFromSenderOf(request)) {
    top_load_.delays = {.blocker = blocker, .longest = delay};
  }
  return blocker;
}

void RequestLog::OnApplied(raft::Duration took, std::span<const storage::Applied> results) {
  if (took < kMinExplainedWait) return;
  for (const storage::Applied& applied : results) {
    const raft::Duration elapsed(applied.elapsed_us);
    if (elapsed < kMinExplainedWait) continue;
    if (const std::optional<Blocker> blocker = BlockerOfEntry(deps_.replica.core(), applied)) {
      write_blockers_.Add(*blocker, {.took = elapsed, .cpu = raft::Duration(applied.cpu_us)},
                          BootTime());
    }
  }
}

void RequestLog::AnnounceCalmPeriod(raft::Time now) {
  if (call_inbox_ == nullptr) return;
  const auto steady_now = Waits::Clock::now();
  call_inbox_->SetCalmPeriod(
      steady_now + (deps_.stalls.LatestAt(now).ended + Stall::kBacklogTime - now),
      steady_now + (deps_.stalls.NextDeadline() + Stall::kMinLength - now));
}

void RequestLog::CollectGatewayCalls() {
  if (direct_reads_) direct_reads_([this](const DirectRead& read) { RecordDirectRead(read); });
  if (call_inbox_ != nullptr) call_inbox_->Take(reports_);
  if (reports_.empty()) return;
  const auto time_of_day = std::chrono::system_clock::now();
  const auto now = Waits::Clock::now();
  const raft::Time boot_time = BootTime();
  const Stall stall = deps_.stalls.LatestAt(boot_time);
  for (const gateway::CallReport& report : reports_) {
    GatewayCall call(report, time_of_day - (now - report.ended));
    AddStall(call, boot_time - std::chrono::floor<raft::Duration>(now - report.ended), stall);
    RecordGatewayCall(call);
  }
}

// Only the event loop measures its stalls. The gateways' threads are assumed to have stood still
// too, unless one of them has read a call meanwhile. A connection that has had a reply since the
// stall began has sent its next input afterwards.
void RequestLog::AddStall(GatewayCall& call, raft::Time ended, const Stall& stall) {
  const raft::Time arrived = ended - call.took;
  if (arrived > stall.began && arrived < stall.ended - Stall::kBacklogTime) {
    loop_only_stall_ = stall.ended;
  }
  if (loop_only_stall_ == stall.ended) return;
  const raft::Duration since_stall_began = arrived - stall.began;
  const bool was_unread = since_stall_began.count() > 0 && stall.HasBacklogAt(arrived) &&
                          call.report.previous_ended < call.report.arrived - since_stall_began;
  if (was_unread) return call.AddStall(since_stall_began, /*interrupted=*/{});
  call.AddStall(/*unread=*/{}, stall.OverlapWith(arrived, ended));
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
  if (!slow && !call.FailedWaiting()) return store_.AddCall(call);
  RetainNotable(RecordOf(call), BootTime());
}

void RequestLog::Sample(const Request& request, std::size_t bytes) {
  const Operation& operation = *request.operation;
  if (operation.kind == Operation::Kind::kOther) return;
  const std::string& client = request.client->name;
  const bool scans = operation.frame == wire::FrameType::kScan;
  if (scans ? request.scanned_bytes >= kLongScanBytes : bytes >= kLargeRequestBytes) {
    top_load_.large.Add(std::format("{} {}", operation.name, client), 1, bytes);
  }
  if (++sampled_ % kLoadSampleInterval != 0) return;
  top_load_.clients.Add(client, kLoadSampleInterval, kLoadSampleInterval);
  const std::string_view instance =
      std::string_view(request.request_id).substr(0, request.request_id.find('-'));
  top_load_.instances.Add(std::format("{} {} {}", request.client->host, instance, client),
                          kLoadSampleInterval, kLoadSampleInterval);
  if (!request.key.empty())
    top_load_.keys.Add(request.key.text(), kLoadSampleInterval, kLoadSampleInterval);
}

void RequestLog::TopLoad::Clear() {
  for (HeavyHitters* counter : {&clients, &instances, &keys, &large}) counter->Clear();
  delays = {};
}

// Without access control, a client's name stands in for its user. No user's name has a zero byte.
void RequestLog::RetainNotable(RequestRecord record, raft::Time now) {
  std::string owner = record.user;
  if (owner.empty()) {
    const auto access = deps_.replica.state().access();
    if (access == nullptr || !access->enforced) owner = '\0' + record.client;
  }
  lines_.Write(record, !record.user.empty() && store_.IsQuiet(owner, record.at), now);
  store_.AddNotable(owner, std::move(record));
}

// The leader does not know for which users it has confirmed a follower's reads.
std::string RequestLog::Describe(const RequestFilter& filter, const TraceViewer& viewer) {
  CollectGatewayCalls();
  nlohmann::ordered_json json = {{"node", deps_.replica.core().id()},
                                 {"requests", store_.Find(filter, viewer)}};
  if (viewer) {
    json["only_user"] = *viewer;
  } else if (!filter.id.empty()) {
    nlohmann::ordered_json& found = json["requests"];
    for (const ReadIndexRecord* record : read_index_log_.Find(filter.id)) {
      if (found.size() < RequestStore::kMaxListed) found.push_back(ToJson(*record, filter.id));
    }
  }
  return JsonText(json) + "\n";
}

}  // namespace quorate::server
