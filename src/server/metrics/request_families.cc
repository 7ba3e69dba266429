#include "src/server/metrics/request_families.h"

#include <iterator>
#include <string_view>

namespace quorate::server::families {
namespace {

// Whether the alerts or the dashboard use the series, which must then exist from the start.
bool IsMonitoredStage(std::string_view operation, Outcome outcome, Stage stage) {
  if (outcome == Outcome::kRejected) return false;
  if (stage < Stage::kQueue) return false;  // most requests skip these
  const bool write_only =
      stage == Stage::kQueue || stage == Stage::kSync || stage == Stage::kQuorum;
  const bool read_only = stage == Stage::kConfirm || stage == Stage::kRead;
  return (operation == "put" && !read_only) || (operation == "get" && !write_only);
}

std::uint64_t CountLongGlobalWaits(const Metrics& metrics) {
  constexpr std::uint64_t kLongUs = 51'200;  // half of the latency that QuorateSlowWrites needs
  std::uint64_t count = 0;
  for (const auto& outcomes : metrics.stages) {
    const LatencyHistogram& waits = outcomes[static_cast<std::size_t>(Outcome::kDone)]
                                            [static_cast<std::size_t>(Stage::kGlobal)];
    for (std::size_t bucket = 0; bucket < waits.counts.size(); ++bucket) {
      if (LatencyHistogram::UpperBound(bucket) > kLongUs) count += waits.counts[bucket];
    }
  }
  return count;
}

// Few clusters have global prefixes or revoke sessions, so those histograms appear at first use.
bool IsUnused(const LatencyHistogram& histogram, Level level,
              const Operation* operation = nullptr) {
  const bool is_rare =
      level == Level::kStrongLocal ||
      (operation != nullptr && (operation->command == wire::Command::kChangeGlobal ||
                                operation->command == wire::Command::kRevokeSessions));
  return is_rare && histogram.counts == LatencyHistogram().counts;
}

}  // namespace

void AddRequests(Families& all, const Metrics& metrics) {
  MetricFamily& requests =
      Family(all, "quorate_request_duration_seconds",
             "Request latency in seconds, from arrival to response, by operation and level. "
             "Includes timeouts, but not other rejected requests",
             MetricType::Histogram);
  MetricFamily& timeouts =
      Family(all, "quorate_request_timeouts_total",
             "Requests that failed because their deadline passed, by operation and level",
             MetricType::Counter);
  // The series exist from the start, because an alert would miss the event that creates one.
  for (std::size_t number = 0; number < metrics.requests.size(); ++number) {
    const Operation& operation = Operations()[number];
    const Metrics::Requests& counted = metrics.requests[number];
    for (std::size_t level_index = 0; level_index < kLevels; ++level_index) {
      const auto level = static_cast<Level>(level_index);
      if (!operation.Supports(level)) continue;
      const Labels labels = {{"operation", operation.name}, {"level", ToString(level)}};
      if (!IsUnused(counted.latency[level_index], level, &operation)) {
        AddHistogram(requests, counted.latency[level_index], kMicrosPerSecond, labels);
      }
      AddCounter(timeouts, static_cast<double>(counted.timeouts[level_index]), labels);
    }
  }
  MetricFamily& refusals =
      Family(all, "quorate_refusals_total", "Rejected requests and connections, by error code",
             MetricType::Counter);
  for (int code = wire::Code_MIN; code <= wire::Code_MAX; ++code) {
    if (!wire::Code_IsValid(code) || code == wire::OK) continue;
    AddCounter(refusals, static_cast<double>(metrics.refusals[static_cast<std::size_t>(code)]),
               {{"reason", wire::Code_Name(static_cast<wire::Code>(code))}});
  }
}

void AddRejections(Families& all, const Metrics& metrics, const wire::NodeStatus& status) {
  MetricFamily& rejections =
      Family(all, "quorate_rejections_total",
             "Rejected requests and connections that may need an operator, by cause. Routine "
             "results, such as NOT_LEADER, are not counted",
             MetricType::Counter);
  for (std::size_t cause = 0; cause < kRejectionCauseNames.size(); ++cause) {
    AddCounter(rejections, static_cast<double>(metrics.rejections.counts[cause]),
               {{"cause", kRejectionCauseNames[cause]}});
  }
  Gauge(all, "quorate_frozen", "1 if the cluster is frozen and rejects writes, otherwise 0",
        status.frozen() ? 1 : 0);
}

// Other series appear with their first request, because all combinations would be thousands.
void AddStages(Families& all, const Metrics& metrics) {
  MetricFamily& stages =
      Family(all, "quorate_request_stage_seconds",
             "Seconds that requests spent in each consecutive stage on this node: stall, gateway, "
             "memory, global, queue, sync, quorum, confirm, apply, read and reply. Stages that "
             "took no time are omitted",
             MetricType::Histogram);
  constexpr const char* kNames[] = {"done", "late", "refused"};
  static_assert(std::size(kNames) == kOutcomes);
  for (std::size_t number = 0; number < metrics.stages.size(); ++number) {
    for (std::size_t outcome = 0; outcome < kOutcomes; ++outcome) {
      for (std::size_t stage = 0; stage < kStages; ++stage) {
        const LatencyHistogram& times = metrics.stages[number][outcome][stage];
        if (times.sum == 0 &&
            !IsMonitoredStage(Operations()[number].name, static_cast<Outcome>(outcome),
                              static_cast<Stage>(stage))) {
          continue;
        }
        AddHistogram(stages, times, kMicrosPerSecond,
                     {{"operation", Operations()[number].name},
                      {"outcome", kNames[outcome]},
                      {"stage", ToString(static_cast<Stage>(stage))}});
      }
    }
  }
  MetricFamily& slow =
      Family(all, "quorate_slow_requests_total",
             "Requests that reached the --slow-request threshold, by their longest stage",
             MetricType::Counter);
  for (std::size_t stage = 0; stage < kStages; ++stage) {
    AddCounter(slow, static_cast<double>(metrics.slow[stage]),
               {{"because", ToString(static_cast<Stage>(stage))}});
  }
  Counter(all, "quorate_long_global_waits_total",
          "Writes that spent over 51 ms in the stage global, which the alert for slow writes "
          "leaves out",
          AsDouble(CountLongGlobalWaits(metrics)));
}

void AddSpans(Families& all, const Metrics& metrics) {
  MetricFamily& spans = Family(all, "quorate_spans_total",
                               "Trace spans for --otlp-endpoint, by outcome: exported, or dropped "
                               "because the collector rejected them (refused), was unreachable for "
                               "a minute (unreachable) or the queue was full (no_room)",
                               MetricType::Counter);
  constexpr const char* kNames[] = {"exported", "refused", "unreachable", "no_room"};
  static_assert(std::size(kNames) == kSpanOutcomes);
  for (std::size_t outcome = 0; outcome < kSpanOutcomes; ++outcome) {
    AddCounter(spans, static_cast<double>(metrics.spans[outcome]), {{"outcome", kNames[outcome]}});
  }
}

void AddReads(Families& all, const Metrics& metrics) {
  MetricFamily& ages =
      Family(all, "quorate_read_age_seconds",
             "Staleness bound in the freshness certificates of reads, in seconds, by read level",
             MetricType::Histogram);
  MetricFamily& reads =
      Family(all, "quorate_reads_total",
             "Reads by read level and path: served from local state (local), after waiting for "
             "entries to be applied (waited), after confirmation by the leader or a poll "
             "(confirmed), without meeting the level (served_unmet), or rejected (refused)",
             MetricType::Counter);
  Counter(
      all, "quorate_direct_reads_total",
      "Reads that the HTTP and etcd ports served on their own threads, without a native request",
      AsDouble(metrics.direct_reads));
  constexpr const char* kPaths[] = {"local", "waited", "confirmed", "served_unmet", "refused"};
  static_assert(std::size(kPaths) == kDecisions);
  for (const Level level : {Level::kStrong, Level::kStrongLocal, Level::kBounded, Level::kSession,
                            Level::kEventual, Level::kAsOf}) {
    const auto number = static_cast<std::size_t>(level);
    // A past state has no age.
    if (level != Level::kAsOf && !IsUnused(metrics.read_ages[number], level)) {
      AddHistogram(ages, metrics.read_ages[number], kMicrosPerSecond, {{"level", ToString(level)}});
    }
    for (std::size_t path = 0; path < kDecisions; ++path) {
      AddCounter(reads, static_cast<double>(metrics.reads[number][path]),
                 {{"level", ToString(level)}, {"path", kPaths[path]}});
    }
  }
}

}  // namespace quorate::server::families
