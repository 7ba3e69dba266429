#include "client/call/call_trace.h"

#include <algorithm>
#include <random>
#include <utility>

namespace quorate {

const char* WhyNoTraceparent(std::string_view text) {
  wire::TraceContext unused;
  return wire::ParseTraceparent(text, unused);
}

namespace internal {
namespace {

constexpr std::size_t kMaxRefusals = 64;

std::uint64_t RandomSpanId() {
  std::random_device random;
  return std::max<std::uint64_t>(std::uint64_t{random()} << 32 | random(), 1);
}

}  // namespace

std::string CallTrace::traceparent() const {
  wire::TraceContext context = caller;
  if (span != 0) context.span = span;
  return FormatTraceparent(context);
}

void CallTrace::StartSpan() {
  span = RandomSpanId();
  start = std::chrono::system_clock::now();
}

void CallTrace::RecordRefusal(std::uint64_t node, const Error& refusal) {
  if (span == 0 || refusals.size() == kMaxRefusals) return;
  refusals.push_back({.at = std::chrono::system_clock::now(),
                      .node = node,
                      .code = refusal.code,
                      .detail = refusal.detail});
}

void CallTrace::AppendRefusals(const CallTrace& part) {
  for (const CallSpan::Refusal& refusal : part.refusals) {
    if (refusals.size() < kMaxRefusals) refusals.push_back(refusal);
  }
}

void CallTrace::EndSpan(const CallEvent& call,
                        const std::function<void(const CallSpan&)>& on_span) const {
  on_span({.trace_id = FormatTraceId(caller),
           .span_id = wire::FormatSpanId(span),
           .parent_id = wire::FormatSpanId(caller.span),
           .name = "quorate." + std::string(call.operation),
           .start = start,
           .end = start + call.took,
           .call = call,
           .refusals = refusals});
}

std::unique_ptr<CallTrace> MakeCallTrace(std::string_view traceparent) {
  wire::TraceContext caller;
  if (traceparent.empty() || ParseTraceparent(traceparent, caller) != nullptr) return nullptr;
  return std::make_unique<CallTrace>(CallTrace{.caller = caller});
}

}  // namespace internal
}  // namespace quorate
