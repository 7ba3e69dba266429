// Distributed tracing of one call.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "client/proto/trace_context.h"
#include "quorate/options.h"

namespace quorate::internal {

// Belongs to its Call, and is used by the same thread.
struct CallTrace {
  wire::TraceContext caller;
  // The id of the call's own span. If it is 0, no span is recorded, and the nodes' spans become
  // children of the caller's span.
  std::uint64_t span = 0;
  std::chrono::system_clock::time_point start{};
  std::vector<CallSpan::Refusal> refusals{};

  // The trace context to send to nodes.
  std::string traceparent() const;
  void StartSpan();
  // Keeps the first 64 refusals, and only if the span was started.
  void RecordRefusal(std::uint64_t node, const Error& refusal);
  // Adds the refusals of `part`, within the same limit.
  void AppendRefusals(const CallTrace& part);
  // Passes the finished span to `on_span`.
  void EndSpan(const CallEvent& call, const std::function<void(const CallSpan&)>& on_span) const;
};

// Returns null if `traceparent` is empty or malformed.
std::unique_ptr<CallTrace> MakeCallTrace(std::string_view traceparent);

}  // namespace quorate::internal
