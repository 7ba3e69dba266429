// Decides which requests are traced, and exports their spans. The decision is made after a request
// has completed, so slow requests are always traced and the others pay nothing while they run.
#pragma once

#include <chrono>
#include <random>
#include <string>
#include <vector>

#include "src/server/peer/traced_entry.h"
#include "src/server/tracing/otlp_exporter.h"
#include "src/server/tracing/request_spans.h"

namespace quorate::server {

class Replica;
struct ReadIndexRecord;

// Event loop thread only. `replica` must outlive it.
class Tracer {
 public:
  struct Sync {
    std::chrono::system_clock::time_point ended;
    raft::Duration took{0};
  };

  Tracer(boost::asio::io_context& io, const CollectorUrl& collector,
         const std::string& cluster_name, const Replica& replica, SpanCounts& counts,
         const Logger& log);

  // See TraceOptions::sample.
  void SetSampleRate(double rate) { sample_rate_ = rate; }

  // Returns the request's trace: the caller's, or a new one. Empty if it belongs to no trace.
  wire::TraceContext RecordRequest(const CompletedRequest& completed);
  // The same for a gateway's call, which is traced if it is slow or its caller asks for that.
  wire::TraceContext RecordGatewayCall(const GatewayCall& call, bool slow);

  // Called once a second. Returns the traced entries for which followers should add spans. Entries
  // are held back for one call, so that a slow disk has time to sync them.
  std::vector<TracedEntry> TakeEntries();
  // Adds this node's fsync to a write that another node traces.
  void RecordSync(const TracedEntry& entry, const Sync& sync);

  // Adds the leader's confirmation to reads that another node traces.
  void RecordReadIndex(const ReadIndexRecord& record, raft::Time now);

  // Sends the queued spans. Called once a second and at shutdown.
  void Sweep(raft::Time now) { exporter_.Sweep(now); }

 private:
  bool ShouldTrace(const CompletedRequest& completed);
  wire::TraceContext NewTrace();
  // The Unix time at which raft::Time was 0.
  static std::chrono::nanoseconds Epoch();

  const Replica& replica_;
  double sample_rate_ = 0;
  OtlpExporter exporter_;
  std::mt19937_64 random_;
  Spans spans_;                             // scratch space for the current request
  std::vector<TracedEntry> new_entries_;    // added since the last TakeEntries()
  std::vector<TracedEntry> ready_entries_;  // returned by the next TakeEntries()
};

}  // namespace quorate::server
