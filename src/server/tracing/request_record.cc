#include "src/server/tracing/request_record.h"

#include <algorithm>
#include <cstdint>
#include <nlohmann/json.hpp>

#include "src/gateway/access/access_rules.h"
#include "src/server/tracing/blocker_log.h"
#include "src/server/tracing/gateway_call.h"
#include "src/server/tracing/read_index_log.h"
#include "storage/state/access/access_control.h"

namespace quorate::server {
namespace {

std::int64_t SinceEpoch(std::chrono::system_clock::time_point at) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(at.time_since_epoch()).count();
}

void AddBlocker(const Blocker& blocker, const TraceViewer& viewer, nlohmann::ordered_json& json) {
  if (viewer && !blocker.is_background && blocker.user != *viewer) {
    json["behind"] = "another user's request";
    return;
  }
  json["behind"] = blocker.Describe();
  if (blocker.is_background) return;
  json["blocker"] = {{"request_id", blocker.request_id}, {"key", blocker.key.text()}};
}

}  // namespace

RequestRecord RecordOf(const GatewayCall& call) {
  return {.at = call.at,
          .request_id = std::string(call.report.request_id.view()),
          .trace = call.trace,
          .user = std::string(TracedUser(call.report.user.view())),
          .client = std::string(call.report.port),
          .operation = call.operation,
          .level = call.operation->Supports(Level::kCommit) ? Level::kCommit : Level::kNone,
          .key = KeyPrefix(call.report.key.view()),
          .took = call.took,
          .stages = call.stages,
          .error = call.error(),
          .is_gateway_call = true};
}

std::string_view TracedUser(std::string_view user) {
  const bool is_user = user != storage::AccessPolicy::kPeerUser && user != gateway::kAnonymousUser;
  return is_user ? user : std::string_view();
}

nlohmann::ordered_json ToJson(const RequestRecord& record, const TraceViewer& viewer) {
  nlohmann::ordered_json json = {{"request_id", record.request_id},
                                 {"at_ms", SinceEpoch(record.at)},
                                 {"client", record.client},
                                 {"operation", record.operation->name},
                                 {"consistency", ToString(record.level)},
                                 {"key", record.key.text()},
                                 {"took_us", record.took.count()},
                                 {"because", ToString(record.stages.Longest())},
                                 {"stages_us", nlohmann::ordered_json::object()}};
  for (std::size_t i = 0; i < kStages; ++i) {
    const auto stage = static_cast<Stage>(i);
    const raft::Duration took = record.stages[stage];
    if (took.count() > 0) json["stages_us"][ToString(stage)] = took.count();
  }
  if (!record.user.empty()) json["user"] = record.user;
  if (record.behind != nullptr) AddBlocker(*record.behind, viewer, json);
  if (record.trace) json["trace_id"] = FormatTraceId(record.trace);
  if (record.is_gateway_call) json["port"] = record.client;
  if (record.index != 0) json["index"] = record.index;
  if (record.quorum_by != raft::kNoNode) json["quorum_by"] = record.quorum_by;
  if (record.error.code() != wire::OK) {
    json["error"] = {{"code", wire::Code_Name(record.error.code())},
                     {"message", record.error.message()}};
  }
  return json;
}

nlohmann::ordered_json ToJson(const ReadIndexRecord& record, std::string_view id) {
  const bool named = std::ranges::contains(record.origins.request_ids, id);
  return {{named ? "request_id" : "trace_id", id},
          {"at_ms", SinceEpoch(record.at)},
          {"operation", "confirm"},
          {"asked_by", record.asked_by},
          {"took_us", record.took.count()},
          {"granted", record.granted}};
}

}  // namespace quorate::server
