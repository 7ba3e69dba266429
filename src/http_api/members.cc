// The handler that lists the members' HTTP addresses.
#include <utility>

#include "src/http_api/exchange.h"

namespace quorate::http_api {
namespace {

HttpReply MembersReply(const MemberList& list) {
  // Clients replace their addresses with the list, so it must not be empty.
  if (list.members.empty()) {
    Error error;
    error.code = ErrorCode::kNoLeader;
    error.error_class = ErrorClass::kNotExecuted;
    error.detail = "the node has not joined the cluster yet";
    return gateway::ErrorReply(error);
  }
  Json json;
  json["node"] = list.node;
  json["leader"] = list.leader != 0 ? Json(list.leader) : Json();
  for (const MemberInfo& member : list.members) {
    Json one;
    one["id"] = member.id;
    one["role"] = ToString(member.role);
    one["http_url"] = member.http_url.empty() ? Json() : Json(member.http_url);
    one["connected"] = member.connected;
    json["members"].push_back(std::move(one));
  }
  return gateway::JsonReply(json);
}

}  // namespace

// The node answers from its own state, because clients need the list most when there is no leader.
void GetMembers(const Exchange& exchange) {
  auto options = exchange.options<CallOptions>();
  if (options.node == 0) options.node = exchange.own_node;
  exchange.client().AsyncListMembers(
      options, [respond = exchange.respond](const Result<MemberList>& list) {
        respond(list ? MembersReply(*list) : gateway::ErrorReply(list.error()));
      });
}

}  // namespace quorate::http_api
