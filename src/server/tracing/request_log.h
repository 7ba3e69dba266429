// src/server/tracing records completed requests for logs, `quorate trace` and OpenTelemetry.
// Reading order:
//
//   request_log.h     this file: the entry point for every completed request
//   request_record.h  what is remembered of a request
//   request_store.h   keeps and searches the records
//   request_lines.h   logs them
//   blocker_log.h     finds the work that a request waited behind
//   read_index_log.h  the leader's part in reads that followers serve
//   gateway_call.h    the waits of calls on the HTTP and etcd ports
//   direct_read.h     a read that a gateway's thread has served itself
//   tracer.h          decides which requests are traced (trace_options.h, collector_url.h)
//   request_spans.h   turns a request into spans
//   span_queue.h      batches spans, and retries failed exports
//   otlp_exporter.h   sends them to the collector
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "client/proto/wire.pb.h"
#include "raft/types.h"
#include "src/server/metrics/heavy_hitters.h"
#include "src/server/metrics/slow_request_detector.h"
#include "src/server/protocol/request.h"
#include "src/server/protocol/stages.h"
#include "src/server/tracing/blocker_log.h"
#include "src/server/tracing/direct_read.h"
#include "src/server/tracing/gateway_call.h"
#include "src/server/tracing/read_index_log.h"
#include "src/server/tracing/request_lines.h"
#include "src/server/tracing/request_store.h"
#include "src/server/util/logger.h"
#include "src/server/util/stall_meter.h"

namespace quorate::storage {
struct Applied;
}

namespace quorate::server {

class Replica;
class Tracer;
struct Metrics;
struct ServiceLimits;

// Updates the metrics for each completed request, logs it if it was slow or failed, and retains
// recent records for `quorate trace`. Event loop thread only. The Deps must outlive it.
class RequestLog {
 public:
  struct Deps {
    const Logger& log;
    Metrics& metrics;
    const Replica& replica;
    const ServiceLimits& limits;
    StallMeter& stalls;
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

  // Call it after each deadline of the StallMeter (see gateway::CallInbox::SetCalmPeriod()).
  void AnnounceCalmPeriod(raft::Time now);

  // The work that occupies the write queue and the applier, and that of the read worker.
  BlockerLog& write_blockers() { return write_blockers_; }
  BlockerLog& read_blockers() { return read_blockers_; }
  // Notes the slow entries of an applied batch that belong to no request at this node.
  void OnApplied(raft::Duration took, std::span<const storage::Applied> results);

  // Returns the "requests" document.
  std::string Describe(const RequestFilter& filter, const TraceViewer& viewer);

  // The expensive request behind which another sender's request has waited longest.
  struct Delays {
    std::shared_ptr<const Blocker> blocker;  // null if there was none
    raft::Duration longest{0};
  };
  // The largest sources of load since the last Clear(). The first three are sampled.
  struct TopLoad {
    HeavyHitters clients;    // by client name
    HeavyHitters instances;  // by process: "HOST REQUEST_ID_PREFIX NAME"
    HeavyHitters keys;
    HeavyHitters large;  // by "OPERATION NAME": bytes of large requests, replies and long scans
    Delays delays;
    void Clear();
  };
  TopLoad& top_load() { return top_load_; }

  ReadIndexLog& read_index_log() { return read_index_log_; }

  // The rate limit that log lines about rejected requests and rejected connections share.
  LogLimit& rejection_log_limit() { return lines_.rejection_limit(); }

 private:
  // An ordinary request is retained only if it ended well apart from `last_retained`. `stalled` is
  // the part of its time after `received` in which its thread stood still.
  void RecordAt(raft::Time now, const Request& request, const wire::Error* error,
                std::size_t reply_bytes, raft::Duration stalled, raft::Time& last_retained);
  void RecordDirectRead(const DirectRead& read);
  void AddStall(GatewayCall& call, raft::Time ended, const Stall& stall);
  void RecordGatewayCall(GatewayCall call);
  bool IsSlow(const Request& request, raft::Duration took, raft::Duration stalled);
  Milestones MilestonesOf(const Request& request, const wire::Error* error) const;
  std::shared_ptr<const Blocker> FindBlocker(const Request& request, const Stages& stages,
                                             raft::Time now);
  void Sample(const Request& request, std::size_t bytes);
  void RetainNotable(RequestRecord record, raft::Time now);

  const Deps deps_;
  std::vector<SlowRequestDetector> slow_detectors_;  // indexed like Operations()
  ReadIndexLog read_index_log_;
  RequestLines lines_;
  RequestStore store_;  // gets at most one ordinary request per millisecond, and one direct read
  BlockerLog write_blockers_;
  BlockerLog read_blockers_;
  raft::Time last_other_{0};
  raft::Time last_direct_read_{0};
  DirectReadSource direct_reads_;
  Request direct_request_;  // reused, with a client that has no connection
  gateway::CallInbox* call_inbox_ = nullptr;
  std::vector<gateway::CallReport> reports_;  // scratch space
  raft::Time loop_only_stall_{0};  // the end of the latest stall during which a gateway ran
  TopLoad top_load_;
  std::uint32_t sampled_ = 0;
};

}  // namespace quorate::server
