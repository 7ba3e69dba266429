#include "src/server/tracing/request_spans.h"

#include <algorithm>

#include "client/proto/wire.pb.h"
#include "src/format/valid_utf8.h"
#include "src/server/tracing/blocker_log.h"
#include "src/server/tracing/request_record.h"

namespace quorate::server {
namespace {

using std::chrono::nanoseconds;

std::string BigEndian(std::uint64_t number) {
  std::string bytes(sizeof(number), '\0');
  for (auto byte = bytes.rbegin(); byte != bytes.rend(); ++byte, number >>= 8) {
    *byte = static_cast<char>(number & 0xff);
  }
  return bytes;
}

void AddWriteSteps(const CompletedRequest& completed, std::uint64_t request_span,
                   SpanBuilder& builder, std::uint64_t& replicate) {
  const Milestones& milestones = completed.milestones;
  const auto known = [](raft::Time at) { return at != raft::Time(0); };
  const raft::Time received = completed.request.received;
  const raft::Time released = received + completed.stages[Stage::kGlobal];
  if (released > received) builder.Add("global", request_span, received, released);
  const raft::Time queued = released + completed.stages[Stage::kMemory];
  if (queued > released) builder.Add("memory", request_span, released, queued);
  if (!known(milestones.proposed)) return;
  builder.Add("queue", request_span, queued, milestones.proposed);
  if (known(milestones.synced))
    builder.Add("log.sync", request_span, milestones.proposed, milestones.synced);
  if (!known(milestones.committed)) return;
  replicate = builder.Add("replicate", request_span, milestones.proposed, milestones.committed);
  builder.SetAttribute("quorate.quorum_by", milestones.quorum_by);
  builder.Add("apply", request_span, milestones.committed, completed.now);
}

void AddReadSteps(const CompletedRequest& completed, std::uint64_t request_span,
                  SpanBuilder& builder) {
  raft::Time at = completed.request.received;
  const auto step = [&](const char* name, raft::Duration took) {
    if (took > raft::Duration(0)) builder.Add(name, request_span, at, at + took);
    at += took;
  };
  step("confirm", completed.stages[Stage::kConfirm]);
  step("wait for apply", completed.stages[Stage::kApply]);
  step("memory", completed.stages[Stage::kMemory]);
  if (completed.error != nullptr) return;
  builder.Add("value", request_span, at, completed.now);
  const bool from_disk = completed.stages[Stage::kRead] > raft::Duration(0);
  builder.SetAttribute("quorate.from", from_disk ? "disk" : "memory");
}

void SetError(const wire::Error& error, SpanBuilder& builder) {
  builder.SetAttribute("error.type", wire::Code_Name(error.code()));
  // A failed comparison and a result limit are normal, so the span is not marked as failed.
  if (error.code() == wire::COMPARE_FAILED || error.cause() == wire::CAUSE_RESULT_LIMIT) return;
  otlp::Status& status = *builder.last().mutable_status();
  status.set_code(otlp::Status::ERROR);
  status.set_message(error.message());
}

void SetRequestAttributes(const CompletedRequest& completed, raft::NodeId node, raft::Term term,
                          SpanBuilder& builder) {
  const Request& request = completed.request;
  builder.last().set_kind(otlp::Span::SERVER);
  builder.SetAttribute("db.system.name", "quorate");
  builder.SetAttribute("db.operation.name", request.operation->name);
  builder.SetAttribute("quorate.node", node);
  builder.SetAttribute("quorate.term", term);
  builder.SetAttribute("quorate.request_id", request.request_id);
  builder.SetAttribute("user.name", TracedUser(request.client->user));
  builder.SetAttribute("quorate.client", request.client->name);
  builder.SetAttribute("quorate.consistency", ToString(request.level));
  builder.SetAttribute("quorate.key_prefix", request.key.text());
  builder.SetAttribute("quorate.request_bytes", request.bytes);
  builder.SetAttribute("quorate.answer_bytes", completed.reply_bytes);
  if (request.index != 0) builder.SetAttribute("quorate.index", request.index);
  if (completed.slow)
    builder.SetAttribute("quorate.slow_because", ToString(completed.stages.Longest()));
  if (completed.behind != nullptr) {
    builder.SetAttribute("quorate.behind", completed.behind->Describe());
  }
  if (completed.error != nullptr) SetError(*completed.error, builder);
}

}  // namespace

std::uint64_t NewSpanId(std::mt19937_64& random) {
  return std::max<std::uint64_t>(random(), 1);
}

void SetText(std::string_view text, otlp::Attribute& attribute) {
  attribute.mutable_value()->set_text(ToValidUtf8(text));
}

SpanBuilder::SpanBuilder(const wire::TraceContext& trace, nanoseconds epoch,
                         std::mt19937_64& random, Spans& out)
    : trace_id_(BigEndian(trace.trace_high) + BigEndian(trace.trace_low)),
      epoch_(epoch),
      random_(random),
      out_(out) {}

std::uint64_t SpanBuilder::Add(std::string_view name, std::uint64_t parent, raft::Time from,
                               raft::Time to) {
  const std::uint64_t id = NewSpanId(random_);
  const auto since_1970 = [this](raft::Time at) {
    return static_cast<std::uint64_t>((epoch_ + at).count());
  };
  otlp::Span& span = *out_.Add();
  span.set_trace_id(trace_id_);
  span.set_span_id(BigEndian(id));
  if (parent != 0) span.set_parent_span_id(BigEndian(parent));
  span.set_name(name.data(), name.size());
  span.set_kind(otlp::Span::INTERNAL);
  span.set_start_unix_ns(since_1970(from));
  span.set_end_unix_ns(since_1970(std::max(from, to)));
  return id;
}

void SpanBuilder::SetAttribute(const char* key, std::string_view text) {
  if (text.empty()) return;
  otlp::Attribute& attribute = *last().add_attributes();
  attribute.set_key(key);
  SetText(text, attribute);
}

void SpanBuilder::SetAttribute(const char* key, std::uint64_t number) {
  otlp::Attribute& attribute = *last().add_attributes();
  attribute.set_key(key);
  attribute.mutable_value()->set_number(static_cast<std::int64_t>(number));
}

std::size_t CountSpans(const CompletedRequest& completed) {
  const auto waited = [&](Stage stage) { return completed.stages[stage] > raft::Duration(0); };
  std::size_t spans = 1U + waited(Stage::kStall) + waited(Stage::kMemory);
  if (completed.request.operation->kind == Operation::Kind::kRead) {
    return spans + waited(Stage::kConfirm) + waited(Stage::kApply) + (completed.error == nullptr);
  }
  spans += waited(Stage::kGlobal);
  const auto known = [](raft::Time at) { return at != raft::Time(0); };
  if (!known(completed.milestones.proposed)) return spans;
  return spans + 1 + known(completed.milestones.synced) +
         (known(completed.milestones.committed) ? 2 : 0);
}

std::uint64_t AddSpans(const CompletedRequest& completed, std::uint64_t caller, raft::NodeId node,
                       raft::Term term, SpanBuilder& builder) {
  const Request& request = completed.request;
  const raft::Time began = request.received - request.stages[Stage::kStall];
  const std::uint64_t request_span =
      builder.Add(std::string("server.") + request.operation->name, caller, began, completed.now);
  SetRequestAttributes(completed, node, term, builder);
  if (const raft::Duration stalled = completed.stages[Stage::kStall]; stalled.count() > 0) {
    builder.Add("stall", request_span, began, began + stalled);
  }
  std::uint64_t replicate = 0;
  if (request.operation->kind == Operation::Kind::kRead) {
    AddReadSteps(completed, request_span, builder);
  } else {
    AddWriteSteps(completed, request_span, builder, replicate);
  }
  return replicate;
}

std::size_t CountSpans(const GatewayCall& call) {
  const auto waited = [&](Stage stage) { return call.stages[stage] > raft::Duration(0); };
  return 1U + waited(Stage::kStall) + waited(Stage::kGateway) + waited(Stage::kMemory);
}

void AddSpans(const GatewayCall& call, bool slow, raft::NodeId node, SpanBuilder& builder) {
  raft::Time at(0);
  const std::uint64_t call_span =
      builder.Add(std::string("gateway.") + call.operation->name, call.trace.span, at, call.took);
  builder.last().set_kind(otlp::Span::SERVER);
  builder.SetAttribute("quorate.node", node);
  builder.SetAttribute("quorate.port", call.report.port);
  builder.SetAttribute("user.name", TracedUser(call.report.user.view()));
  builder.SetAttribute("quorate.request_id", call.report.request_id.view());
  builder.SetAttribute("quorate.key_prefix", KeyPrefix(call.report.key.view()).text());
  if (slow) builder.SetAttribute("quorate.slow_because", ToString(call.stages.Longest()));
  if (call.FailedWaiting()) SetError(call.error(), builder);
  for (const Stage stage : {Stage::kStall, Stage::kGateway, Stage::kMemory}) {
    const raft::Duration wait = call.stages[stage];
    if (wait > raft::Duration(0)) builder.Add(ToString(stage), call_span, at, at + wait);
    at += wait;
  }
}

}  // namespace quorate::server
