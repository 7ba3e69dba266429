// src/server/tracing records completed requests for logs, `quorate trace` and OpenTelemetry.
// Reading order:
//
//   request_log.h     this file: the entry point for every completed request
//   read_index_log.h  the leader's part in reads that followers serve
//   gateway_call.h    the waits of calls on the HTTP and etcd ports
//   direct_read.h     a read that a gateway's thread has served itself
//   tracer.h          decides which requests are traced (trace_options.h, collector_url.h)
//   request_spans.h   turns a request into spans
//   span_queue.h      batches spans, and retries failed exports
//   otlp_exporter.h   sends them to the collector
#pragma once

#include <boost/circular_buffer.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/proto/wire.pb.h"
#include "raft/types.h"
#include "src/server/metrics/heavy_hitters.h"
#include "src/server/metrics/slow_request_detector.h"
#include "src/server/protocol/request.h"
#include "src/server/protocol/stages.h"
#include "src/server/tracing/direct_read.h"
#include "src/server/tracing/gateway_call.h"
#include "src/server/tracing/read_index_log.h"
#include "src/server/util/logger.h"

namespace quorate::server {

class Replica;
class Tracer;
struct Metrics;
struct ServiceLimits;

struct RequestRecord {
  std::chrono::system_clock::time_point at;  // time of the reply
  std::string request_id;
  wire::TraceContext trace;  // empty if it belongs to no trace
  std::string client;
  const Operation* operation = nullptr;
  Level level = Level::kNone;
  KeyPrefix key;
  raft::Duration took{0};
  Stages stages;
  wire::Error error;      // code OK on success
  raft::Index index = 0;  // log index of a write
  raft::NodeId quorum_by = raft::kNoNode;
  bool is_gateway_call = false;  // `client` is then the port
};

// Updates the metrics for each completed request, logs it if it was slow or failed, and retains
// recent records for `quorate trace`. Event loop thread only. The Deps must outlive it.
class RequestLog {
 public:
  struct Deps {
    const Logger& log;
    Metrics& metrics;
    const Replica& replica;
    const ServiceLimits& limits;
    Tracer* tracer;  // null if tracing is off
  };
  explicit RequestLog(const Deps& deps);

  // `error` is null on success. `reply_bytes` is the size of the reply frame.
  void Record(const Request& request, const wire::Error* error, std::size_t reply_bytes);

  // `inbox` must outlive the log.
  void SetCallInbox(gateway::CallInbox& inbox) { call_inbox_ = &inbox; }
  // `source` passes each direct read since its last call to its argument.
  using DirectReadSource = std::function<void(const std::function<void(const DirectRead&)>&)>;
  void SetDirectReadSource(DirectReadSource source) { direct_reads_ = std::move(source); }
  // Records the calls and direct reads that the gateways have reported since the last time.
  void CollectGatewayCalls();

  // Returns the retained requests with this request id or trace id, as JSON. An empty id selects
  // the most recent slow, timed-out and rejected requests, with a count in place of retries.
  std::string Describe(std::string_view request_id);

  // The largest sources of load since the last Clear(). All but `large` are sampled.
  struct TopLoad {
    HeavyHitters clients;    // by client name
    HeavyHitters instances;  // by process: "HOST REQUEST_ID_PREFIX NAME"
    HeavyHitters keys;
    HeavyHitters large;  // by "OPERATION NAME": bytes of large requests, replies and long scans
    void Clear();
  };
  TopLoad& top_load() { return top_load_; }

  ReadIndexLog& read_index_log() { return read_index_log_; }

  // The rate limit that log lines about rejected requests and rejected connections share.
  LogLimit& rejection_log_limit() { return rejection_log_limit_; }

 private:
  // An ordinary request is retained only if it ended well apart from `last_retained`.
  void RecordAt(raft::Time now, const Request& request, const wire::Error* error,
                std::size_t reply_bytes, raft::Time& last_retained);
  void RecordDirectRead(const DirectRead& read);
  void RecordGatewayCall(GatewayCall call);
  bool IsSlow(const Request& request, raft::Duration took);
  Milestones MilestonesOf(const Request& request) const;
  void Sample(const Request& request, std::size_t bytes);
  void Log(const RequestRecord& record, const std::string& user, raft::Time now);
  void Retain(RequestRecord record, bool slow, bool first);

  const Deps deps_;
  std::vector<SlowRequestDetector> slow_detectors_;  // indexed like Operations()
  ReadIndexLog read_index_log_;
  LogLimit rejection_log_limit_{10};
  LogLimit slow_log_limit_{10};
  std::deque<RequestRecord> notable_;  // slow, timed out or rejected, oldest first
  // The first request of each connection, which for a CLI command is usually the only one.
  std::deque<RequestRecord> first_requests_;
  std::deque<RequestRecord> others_;  // at most one per millisecond, and one direct read
  raft::Time last_other_{0};
  raft::Time last_direct_read_{0};
  DirectReadSource direct_reads_;
  Request direct_request_;  // reused, with a client that has no connection
  gateway::CallInbox* call_inbox_ = nullptr;
  std::vector<gateway::CallReport> reports_;           // scratch space
  boost::circular_buffer<GatewayCall> gateway_calls_;  // those that are not notable
  TopLoad top_load_;
  std::uint32_t sampled_ = 0;
};

}  // namespace quorate::server
