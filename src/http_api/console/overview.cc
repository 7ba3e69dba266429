#include "src/http_api/console/overview.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <tuple>
#include <utility>

#include "src/diagnosis/diagnosis.h"
#include "src/diagnosis/incidents.h"
#include "src/format/request_groups.h"
#include "src/format/status.h"
#include "src/gateway/message/replies.h"

namespace quorate::http_api {
namespace {

using diagnosis::Histories;
using diagnosis::NodeHistory;

constexpr std::size_t kMaxRequestGroups = 50;
constexpr std::size_t kMaxRecordsPerGroup = 10;

const char* VisibilityName(Visibility visibility) {
  return visibility == Visibility::kAll ? "all" : "status";
}

// Only the fields that the console displays.
Json ChartSamplesJson(const NodeHistory& node, std::size_t seconds) {
  Json samples = Json::array();
  for (const Json* sample : node.Last(seconds)) {
    Json kept = Json::object();
    for (const char* field : {"at_ms", "late_ms", "leader", "age_ms", "writes", "reads",
                              "read_levels", "syncs", "late", "refused", "client", "key"}) {
      if (const auto found = sample->find(field); found != sample->end()) kept[field] = *found;
    }
    samples.push_back(std::move(kept));
  }
  return samples;
}

Json MemberJson(const diagnosis::NodeDocument& member, const NodeHistory& node,
                std::uint64_t commit, std::size_t seconds) {
  const NodeStatus* status = node.status();
  Json json = {{"id", node.id()}, {"address", node.address()}, {"reachable", status != nullptr}};
  if (status == nullptr) {
    json["error"] = node.report().status.error().detail;
    return json;
  }
  AddCliStatus(json, *status, commit - std::min(commit, status->applied));
  if (!member.error.empty()) json["error"] = member.error;
  if (!node.has_history()) return json;
  const Json& latest = *node.samples().back().json;
  json["links"] = latest.value("peers", Json::array());
  for (const char* field : {"keys", "memory"}) {
    if (const auto found = latest.find(field); found != latest.end()) json[field] = *found;
  }
  json["seconds"] = ChartSamplesJson(node, seconds);
  return json;
}

// The status with the newest membership: the leader's, or else the one with the most commits.
const NodeStatus* MostCurrentStatus(const Histories& nodes) {
  const auto rank = [](const NodeStatus& status) {
    return std::tuple(status.commit, status.term, status.role == "leader");
  };
  const NodeStatus* best = nullptr;
  for (const NodeHistory& node : nodes) {
    const NodeStatus* status = node.status();
    if (status != nullptr && (best == nullptr || rank(*best) < rank(*status))) best = status;
  }
  return best;
}

// A member that did not answer is described by what the others know about it.
Json MembersJson(const ClusterData& data, const Histories& nodes, std::size_t seconds) {
  const NodeStatus* current = MostCurrentStatus(nodes);
  std::map<std::uint64_t, Json> members;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    members[nodes[i].id()] =
        MemberJson(data.members[i], nodes[i], current != nullptr ? current->commit : 0, seconds);
  }
  for (const PeerStatus& peer : current != nullptr ? current->peers : std::vector<PeerStatus>()) {
    Json& member = members[peer.id];
    if (member.is_null()) {
      member = {{"id", peer.id},
                {"reachable", false},
                {"error", "this node does not know the member's client address"}};
    }
    if (!peer.member.empty()) member["member"] = peer.member;
    if (!peer.zone.empty() && !member.contains("zone")) member["zone"] = peer.zone;
  }
  Json list = Json::array();
  for (auto& [id, member] : members) list.push_back(std::move(member));
  return list;
}

// The fields are those of `quorate --json doctor`.
Json FindingsJson(const Histories& nodes) {
  Json list = Json::array();
  for (const diagnosis::Finding& finding : diagnosis::Diagnose(nodes)) {
    list.push_back({{"finding", DisplayName(finding.kind)},
                    {"what", finding.description},
                    {"do", finding.advice},
                    {"nodes", finding.nodes}});
  }
  return list;
}

Json IncidentsJson(const Histories& nodes) {
  Json list = Json::array();
  for (const diagnosis::Incident& incident : diagnosis::EndedIncidents(nodes)) {
    list.push_back({{"incident", DisplayName(incident.kind)},
                    {"what", incident.description},
                    {"nodes", incident.nodes},
                    {"ended_ms_ago", std::llround(incident.ended_ago.count())},
                    {"duration_ms", std::llround(incident.duration.count())},
                    {"duration_at_least", incident.at_least}});
  }
  return list;
}

Json RequestGroupJson(const RequestGroup& group) {
  Json json = {{"request_id", group.records.back().value("request_id", "")},
               {"at_ms", group.records.back().value("at_ms", std::int64_t{0})},
               {"attempts", group.attempts},
               {"nodes", group.nodes},
               {"causes", Json::object()},
               {"slowest", group.slowest()},
               {"records", Json::array()}};
  for (const auto& [cause, attempts] : group.causes) json["causes"][cause] = attempts;
  const std::size_t count = group.records.size();
  for (std::size_t i = count - std::min(count, kMaxRecordsPerGroup); i < count; ++i) {
    json["records"].push_back(group.records[i]);
  }
  return json;
}

Json RequestGroupsJson(const std::vector<Json>& records) {
  const std::vector<RequestGroup> groups = GroupByRequestId(records);
  Json list = Json::array();
  for (std::size_t i = groups.size(); i > 0 && list.size() < kMaxRequestGroups; --i) {
    list.push_back(RequestGroupJson(groups[i - 1]));
  }
  return list;
}

}  // namespace

std::string FormatOverview(const ClusterData& data, std::size_t seconds) {
  const Histories nodes(data.members.begin(), data.members.end());
  Json json = {
      {"node", data.node}, {"at_ms", data.at_ms}, {"visibility", VisibilityName(data.visibility)}};
  json["members"] = MembersJson(data, nodes, seconds);
  if (data.visibility == Visibility::kAll) {
    json["findings"] = FindingsJson(nodes);
    json["incidents"] = IncidentsJson(nodes);
    json["requests"] = RequestGroupsJson(data.requests);
  }
  if (!data.global.is_null()) json["global"] = data.global;
  return gateway::ToJsonLine(json);
}

}  // namespace quorate::http_api
