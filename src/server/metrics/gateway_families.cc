#include "src/server/metrics/gateway_families.h"

#include <string>

namespace quorate::server::families {
namespace {

void AddEtcdCalls(Families& all, const etcd_api::CallCounters& counters) {
  using etcd_api::Code;
  static_assert(etcd_api::MethodCounters::kLowestMicros == LatencyHistogram::UpperBound(0));
  MetricFamily& started =
      Family(all, "quorate_etcd_calls_started_total",
             "Calls of the etcd API over gRPC and JSON, by method", MetricType::Counter);
  MetricFamily& ended = Family(all, "quorate_etcd_calls_total",
                               "Calls that have ended, by method and gRPC status code. Codes other "
                               "than OK and UNAVAILABLE appear with their first call",
                               MetricType::Counter);
  MetricFamily& latency =
      Family(all, "quorate_etcd_call_duration_seconds",
             "Latency of calls in seconds, by method, without streams and calls that wait for a "
             "lock. Methods outside the KV service appear with their first call",
             MetricType::Histogram);
  for (const auto& [name, counted] : counters.methods) {
    const std::string method(name.substr(name.rfind('.') + 1));  // without the Protobuf package
    AddCounter(started, static_cast<double>(counted.started), {{"method", method}});
    for (std::size_t number = 0; number < counted.ended.size(); ++number) {
      const auto code = static_cast<Code>(number);
      if (counted.ended[number] == 0 && code != Code::kOk && code != Code::kUnavailable) continue;
      AddCounter(ended, static_cast<double>(counted.ended[number]),
                 {{"method", method}, {"code", std::string(ToString(code))}});
    }
    const LatencyHistogram times{counted.latency_buckets, counted.latency_sum_micros};
    if (times.sum == 0 && (!method.starts_with("KV/") || method == "KV/RangeStream")) continue;
    AddHistogram(latency, times, kMicrosPerSecond, {{"method", method}});
  }
}

}  // namespace

void AddHttp(Families& all, const PortMetrics& http) {
  Gauge(all, "quorate_http_connections", "Number of open HTTP connections, including event streams",
        AsDouble(http.connections));
  Gauge(all, "quorate_http_requests_in_flight", "HTTP requests in flight, without event streams",
        AsDouble(http.requests));
  Gauge(all, "quorate_http_streams", "Number of open event streams", AsDouble(http.streams));
  Gauge(all, "quorate_http_streams_limit", "The limit on event streams (--max-http-streams)",
        AsDouble(http.max_streams));
  Gauge(all, "quorate_http_stream_queued_bytes", "Bytes of events that readers have not received",
        AsDouble(http.event_bytes));
  Counter(all, "quorate_http_streams_stalled_total",
          "Event streams closed because their readers had stopped reading",
          AsDouble(http.stalled_streams));
  MetricFamily& rejections = Family(
      all, "quorate_http_rejections_total",
      "HTTP requests and connections rejected at a limit: connections, requests, streams or memory",
      MetricType::Counter);
  for (std::size_t limit = 0; limit < http.rejections.size(); ++limit) {
    AddCounter(rejections, AsDouble(http.rejections[limit]),
               {{"limit", HttpLoad::kLimitNames[limit]}});
  }
}

void AddEtcd(Families& all, const EtcdMetrics& etcd) {
  if (etcd.max_connections == 0) return;
  AddEtcdCalls(all, etcd.calls);
  Gauge(all, "quorate_etcd_connections", "Number of open connections to the etcd port",
        AsDouble(etcd.load.connections));
  Gauge(all, "quorate_etcd_connections_limit",
        "The limit on connections (--max-etcd-connections). These metrics exist only with "
        "--etcd-addr",
        AsDouble(etcd.max_connections));
  Gauge(all, "quorate_etcd_streams", "Number of open HTTP/2 streams and long-running JSON requests",
        AsDouble(etcd.load.streams));
  Gauge(all, "quorate_etcd_watches", "Active watches of the etcd API",
        AsDouble(etcd.calls.watches));
  Gauge(all, "quorate_etcd_buffered_bytes", "Bytes of incomplete requests and unsent responses",
        AsDouble(etcd.load.body_bytes));
  Counter(all, "quorate_etcd_streams_stalled_total",
          "Streams closed because their clients had stopped reading",
          AsDouble(etcd.load.stalled_streams));
  MetricFamily& rejections = Family(all, "quorate_etcd_rejections_total",
                                    "Calls and connections rejected at a limit of the etcd port: "
                                    "connections, requests, streams or memory",
                                    MetricType::Counter);
  for (std::size_t limit = 0; limit < etcd.load.rejections.size(); ++limit) {
    AddCounter(rejections, AsDouble(etcd.load.rejections[limit]),
               {{"limit", HttpLoad::kLimitNames[limit]}});
  }
}

}  // namespace quorate::server::families
