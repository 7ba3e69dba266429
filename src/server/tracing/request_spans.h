// Turns a completed request into one span, with a child span for each step on this node:
//
//   server.put  stall, global, memory, queue, log.sync, replicate, apply
//   server.get  stall, confirm, wait for apply, memory, value
//   gateway.get  stall, gateway, memory
//
// A step has a span only if the request reached it. log.sync and replicate run in parallel.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <random>
#include <string>
#include <string_view>

#include "client/proto/trace_context.h"
#include "raft/types.h"
#include "src/server/protocol/request.h"
#include "src/server/tracing/gateway_call.h"
#include "src/server/tracing/span_queue.h"

namespace quorate::server {

struct Blocker;

struct CompletedRequest {
  const Request& request;
  const Milestones& milestones;  // empty unless it is a write
  const Stages& stages;
  raft::Time now{0};
  const wire::Error* error = nullptr;  // null on success
  std::size_t reply_bytes = 0;
  bool slow = false;
  const Blocker* behind = nullptr;
};

// Builds the spans of one trace. Not thread-safe.
class SpanBuilder {
 public:
  // `epoch` is the Unix time at which raft::Time was 0. `out` and `random` must outlive the
  // builder.
  SpanBuilder(const wire::TraceContext& trace, std::chrono::nanoseconds epoch,
              std::mt19937_64& random, Spans& out);

  // Appends a span to `out` and returns its id. `parent` is 0 for a root span.
  std::uint64_t Add(std::string_view name, std::uint64_t parent, raft::Time from, raft::Time to);
  void SetAttribute(const char* key,
                    // Both set an attribute of the last span. Empty text is omitted.
                    std::string_view text);
  void SetAttribute(const char* key, std::uint64_t number);
  otlp::Span& last() { return *out_.rbegin(); }

 private:
  const std::string trace_id_;
  const std::chrono::nanoseconds epoch_;
  std::mt19937_64& random_;
  Spans& out_;
};

// The number of spans that AddSpans() would add.
std::size_t CountSpans(const CompletedRequest& completed);

// Adds the request's spans under the span `caller`, or as a root if that is 0. Returns the id of
// the `replicate` span, which is the parent of other nodes' spans, or 0 if there is none.
std::uint64_t AddSpans(const CompletedRequest& completed, std::uint64_t caller, raft::NodeId node,
                       raft::Term term, SpanBuilder& builder);

// The same for a gateway's call, which begins at the builder's time 0. Each kind of wait has one
// span, at the start of the call.
std::size_t CountSpans(const GatewayCall& call);
void AddSpans(const GatewayCall& call, bool slow, raft::NodeId node, SpanBuilder& builder);

std::uint64_t NewSpanId(std::mt19937_64& random);  // never 0

// Protobuf strings must be UTF-8, so invalid bytes from a client are replaced with U+FFFD.
void SetText(std::string_view text, otlp::Attribute& attribute);

}  // namespace quorate::server
