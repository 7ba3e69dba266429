#include "src/server/tracing/tracer.h"

#include <utility>

#include "src/node/replica.h"
#include "src/server/protocol/operations.h"
#include "src/server/tracing/read_index_log.h"
#include "src/server/tracing/resource.h"
#include "src/server/util/clock.h"

namespace quorate::server {
namespace {

using std::chrono::nanoseconds;

constexpr std::size_t kMaxTracedEntries = 64;  // per ping

std::mt19937_64 SeededRandom() {
  std::random_device device;
  std::seed_seq seed{device(), device(), device(), device()};
  return std::mt19937_64(seed);
}

}  // namespace

Tracer::Tracer(boost::asio::io_context& io, const CollectorUrl& collector,
               const std::string& cluster_name, const Replica& replica, SpanCounts& counts,
               const Logger& log)
    : replica_(replica),
      exporter_(io, collector, DescribeNode(cluster_name, replica.core().id(), log), counts, log),
      random_(SeededRandom()) {}

bool Tracer::ShouldTrace(const CompletedRequest& completed) {
  if (completed.slow) return true;
  if (completed.request.trace) return completed.request.trace.sampled();
  if (completed.request.operation->kind == Operation::Kind::kOther) return false;
  return static_cast<double>(random_() >> 11) * 0x1p-53 < sample_rate_;
}

nanoseconds Tracer::Epoch() {
  return std::chrono::system_clock::now().time_since_epoch() - BootTime();
}

wire::TraceContext Tracer::NewTrace() {
  return {.trace_high = NewSpanId(random_),
          .trace_low = NewSpanId(random_),
          .span = NewSpanId(random_),
          .flags = wire::TraceContext::kSampled};
}

wire::TraceContext Tracer::RecordRequest(const CompletedRequest& completed) {
  wire::TraceContext trace = completed.request.trace;
  if (!ShouldTrace(completed)) return trace;
  if (!exporter_.Admit(CountSpans(completed))) return trace;
  const std::uint64_t caller = trace.span;
  if (!trace) trace = NewTrace();
  SpanBuilder builder(trace, Epoch(), random_, spans_);
  const std::uint64_t replicate =
      AddSpans(completed, caller, replica_.core().id(), replica_.core().term(), builder);
  exporter_.Add(spans_);
  if (replicate != 0 && completed.request.index != 0 && new_entries_.size() < kMaxTracedEntries) {
    new_entries_.push_back({completed.request.index, trace});
    new_entries_.back().trace.span = replicate;
  }
  return trace;
}

wire::TraceContext Tracer::RecordGatewayCall(const GatewayCall& call, bool slow) {
  wire::TraceContext trace = call.trace;
  if (!slow && !trace.sampled()) return trace;
  if (!exporter_.Admit(CountSpans(call))) return trace;
  if (!trace) trace = NewTrace();
  SpanBuilder builder(trace, call.at.time_since_epoch() - call.took, random_, spans_);
  AddSpans(call, slow, replica_.core().id(), builder);
  exporter_.Add(spans_);
  return trace;
}

std::vector<TracedEntry> Tracer::TakeEntries() {
  return std::exchange(ready_entries_, std::exchange(new_entries_, {}));
}

void Tracer::RecordReadIndex(const ReadIndexRecord& record, raft::Time now) {
  for (const wire::TraceContext& trace : record.origins.traces) {
    if (!exporter_.Admit(1)) continue;
    SpanBuilder builder(trace, Epoch(), random_, spans_);
    builder.Add("leader.confirm", trace.span, now - record.took, now);
    builder.SetAttribute("quorate.node", replica_.core().id());
    builder.SetAttribute("quorate.asked_by", record.asked_by);
    exporter_.Add(spans_);
  }
}

void Tracer::RecordSync(const TracedEntry& entry, const Sync& sync) {
  if (!exporter_.Admit(1)) return;
  const nanoseconds began = sync.ended.time_since_epoch() - sync.took;
  SpanBuilder builder(entry.trace, began, random_, spans_);
  builder.Add("log.sync", entry.trace.span, raft::Time(0), sync.took);
  builder.SetAttribute("quorate.node", replica_.core().id());
  builder.SetAttribute("quorate.index", entry.index);
  exporter_.Add(spans_);
}

}  // namespace quorate::server
