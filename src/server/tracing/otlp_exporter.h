// Sends spans to an OpenTelemetry collector with OTLP over HTTP. Export is asynchronous and never
// delays a request.
#pragma once

#include <boost/asio/io_context.hpp>
#include <optional>
#include <string>

#include "client/common/dialer.h"
#include "raft/types.h"
#include "src/server/tracing/collector_url.h"
#include "src/server/tracing/span_queue.h"

namespace quorate::server {

class Logger;

// Used only on the thread that runs `io`, which must not run after this object is destroyed.
// `counts`, `log` and `io` must outlive it.
class OtlpExporter {
 public:
  // `resource` describes this node to the collector.
  OtlpExporter(boost::asio::io_context& io, CollectorUrl url, const otlp::Resource& resource,
               SpanCounts& counts, const Logger& log);

  // Returns false if the queue has no space for `spans` more. They are then counted as dropped, and
  // the caller need not build them.
  bool Admit(std::size_t spans) { return queue_.Admit(spans); }
  // Queues the spans of one request, and leaves `spans` empty.
  void Add(Spans& spans);
  // Sends the queued spans. Called once a second and at shutdown.
  void Sweep(raft::Time now);

 private:
  class Exchange;

  void OnResponse(const SpanQueue::Response& response, const std::string& reason);

  boost::asio::io_context& io_;
  const CollectorUrl url_;
  const Logger& log_;
  SpanQueue queue_;
  Dialer dialer_;
  // Each failure moves on to another address of the collector's name. A success does not reset it,
  // so the next export starts at the address that worked.
  std::size_t failures_ = 0;
  bool request_in_flight_ = false;
  std::optional<bool> last_accepted_;  // the last result, so that only changes are logged
};

}  // namespace quorate::server
