#include "src/server/tracing/request_lines.h"

#include <cstddef>
#include <cstdint>
#include <format>
#include <string>

#include "src/server/tracing/blocker_log.h"

namespace quorate::server {
namespace {

double InMillis(raft::Duration duration) {
  return static_cast<double>(duration.count()) / 1000;
}

// Formats the stages that took at least 50 us: "sync 61.2 ms, quorum 0.3 ms".
std::string FormatStageTimes(const Stages& stages) {
  std::string text;
  for (std::size_t i = 0; i < kStages; ++i) {
    const auto stage = static_cast<Stage>(i);
    if (stages[stage] < raft::Duration(50)) continue;
    text += std::format("{}{} {:.1f} ms", text.empty() ? "" : ", ", ToString(stage),
                        InMillis(stages[stage]));
  }
  return text;
}

}  // namespace

void RequestLines::Write(const RequestRecord& record, bool is_quiet_user, raft::Time now) {
  const bool failed = record.error.code() != wire::OK;
  std::uint64_t suppressed = 0;
  const bool allowed = log_.debugging() || (is_quiet_user && quiet_limit_.Allow(now, suppressed)) ||
                       (failed ? rejection_limit_ : slow_limit_).Allow(now, suppressed);
  if (!allowed) return;
  const double millis = InMillis(record.took);
  const std::string stages = FormatStageTimes(record.stages);
  const std::string behind = record.behind != nullptr ? record.behind->Describe() : "";
  const std::string trace = record.trace ? FormatTraceId(record.trace) : "";
  if (log_.debugging()) {
    return log_.Debug("request", {{"request_id", record.request_id},
                                  {"user", record.user},
                                  {"operation", record.operation->name},
                                  {"consistency", ToString(record.level)},
                                  {"took_ms", millis},
                                  {"stages", stages},
                                  {"behind", behind},
                                  {"error", wire::Code_Name(record.error.code())}});
  }
  if (failed) {
    return log_.Info("request rejected", {{"request_id", record.request_id},
                                          {"client", record.client},
                                          {"user", record.user},
                                          {"operation", record.operation->name},
                                          {"key", record.key.text()},
                                          {"error", wire::Code_Name(record.error.code())},
                                          {"reason", record.error.message()},
                                          {"took_ms", millis},
                                          {"stages", stages},
                                          {"behind", behind},
                                          {"trace_id", trace},
                                          {"left_out", suppressed}});
  }
  log_.Warn("slow request", {{"request_id", record.request_id},
                             {"client", record.client},
                             {"user", record.user},
                             {"operation", record.operation->name},
                             {"consistency", ToString(record.level)},
                             {"key", record.key.text()},
                             {"took_ms", millis},
                             {"because", ToString(record.stages.Longest())},
                             {"stages", stages},
                             {"behind", behind},
                             {"index", record.index},
                             {"quorum_by", record.quorum_by},
                             {"trace_id", trace},
                             {"left_out", suppressed}});
}

}  // namespace quorate::server
