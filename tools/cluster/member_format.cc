#include "tools/cluster/member_format.h"

#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <iostream>

#include "src/format/column_width.h"
#include "tools/common/padding.h"

namespace quorate::tools {
namespace {

std::string RoleText(const MemberInfo& member) {
  std::string role_name(ToString(member.role));
  if (member.next_role == member.role) return role_name;
  if (member.next_role == MemberRole::kNone) return role_name + ", leaves";
  return role_name + " -> " + std::string(ToString(member.next_role));
}

std::string StateText(const MemberList& list, const MemberInfo& member) {
  if (member.id == list.leader) return "leads";
  if (member.directory.empty()) return "never reached";
  if (member.state.empty()) return member.connected ? "connected" : "not connected";
  const bool silent = member.heard && *member.heard > std::chrono::seconds(1);
  if (silent) return "silent for " + std::to_string(member.heard->count() / 1'000'000) + " s";
  if (member.state == "snapshot") return "needs a snapshot";
  return member.keeps_up || member.lag == 0 ? "keeps up" : "catching up";
}

}  // namespace

const MemberInfo* FindMember(const MemberList& list, std::uint64_t id) {
  const auto found = std::ranges::find(list.members, id, &MemberInfo::id);
  return found == list.members.end() ? nullptr : &*found;
}

std::size_t CountVoters(const MemberList& list) {
  return static_cast<std::size_t>(
      std::ranges::count(list.members, MemberRole::kVoter, &MemberInfo::next_role));
}

std::string DescribeQuorum(std::size_t voters) {
  const std::size_t tolerated = voters == 0 ? 0 : (voters - 1) / 2;
  return std::to_string(voters) + (voters == 1 ? " voter, " : " voters, ") +
         (tolerated == 0 ? "none may fail" : "any " + std::to_string(tolerated) + " may fail");
}

std::string DescribeAbsentVoters(const MemberList& list) {
  std::string ids;
  for (const MemberInfo& member : list.members) {
    const bool silent = member.heard && *member.heard > std::chrono::seconds(1);
    if (member.next_role != MemberRole::kVoter || (member.connected && !silent)) continue;
    ids += (ids.empty() ? "" : ", ") + std::to_string(member.id);
  }
  return ids.empty() ? "" : "unreachable voters, counted as failed: " + ids;
}

std::string FormatMemberIds(const MemberList& list) {
  std::string ids;
  for (const MemberInfo& member : list.members) {
    ids += (ids.empty() ? "" : ", ") + std::to_string(member.id);
  }
  return ids;
}

Json AsJson(const MemberList& list) {
  Json json;
  json["index"] = list.index;
  json["committed"] = list.committed;
  json["joint"] = list.joint;
  json["feature_version"] = list.feature_version;
  json["node"] = list.node;
  json["leader"] = list.leader != 0 ? Json(list.leader) : Json();
  json["term"] = list.term;
  json["frozen"] = list.frozen;
  json["members"] = Json::array();
  for (const MemberInfo& member : list.members) {
    Json one;
    one["id"] = member.id;
    one["address"] = member.address;
    one["client_address"] = member.client_address;
    one["etcd_url"] = member.etcd_url.empty() ? Json() : Json(member.etcd_url);
    one["http_url"] = member.http_url.empty() ? Json() : Json(member.http_url);
    one["role"] = ToString(member.role);
    one["next_role"] = ToString(member.next_role);
    one["directory"] = member.directory.empty() ? Json() : Json(member.directory);
    one["connected"] = member.connected;
    one["feature_version"] = member.feature_version;
    if (list.node == list.leader) {
      one["match"] = member.match;
      one["lag"] = member.lag;
      one["state"] = member.state;
      one["heard_ms"] = InMilliseconds(member.heard);
      one["keeps_up"] = member.keeps_up;
    }
    json["members"].push_back(std::move(one));
  }
  json["error"] = nullptr;
  return json;
}

void PrintTable(const MemberList& list) {
  const int role = ColumnWidth(std::strlen("ROLE"), list.members, RoleText);
  const int address = ColumnWidth(std::strlen("ADDRESS"), list.members, &MemberInfo::address);
  std::println(std::cout, "{:>4}  {:{}}  {:>10}  {:{}}  {:21}  {}", "ID", "ROLE", role, "LAG",
               "ADDRESS", address, "CLIENTS", "STATE");
  for (const MemberInfo& member : list.members) {
    const bool known = list.node == list.leader && member.id != list.leader;
    std::println(std::cout, "{:4}  {:{}}  {:>10}  {}  {}  {}", member.id, RoleText(member), role,
                 known ? Grouped(member.lag) : "-", PadToBytes(member.address, address),
                 PadToBytes(member.client_address.empty() ? "-" : member.client_address, 21),
                 StateText(list, member));
  }
  std::println(std::cout, "{}{}", DescribeQuorum(CountVoters(list)),
               list.joint ? " (membership change in progress)" : "");
}

}  // namespace quorate::tools
