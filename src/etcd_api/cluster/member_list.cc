#include "src/etcd_api/cluster/member_list.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

namespace quorate::etcd_api {
namespace {

constexpr std::chrono::milliseconds kLeaderListTimeout{1000};

void ReplyWithMembers(const Exchange& exchange, const MemberList& list) {
  // Clients replace their endpoints with the list, so it must not be empty.
  if (list.members.empty()) {
    return exchange.Fail(NoLeaderStatus("this node has not joined the cluster yet"));
  }
  const bool tls = !exchange.node.client_options.tls.authority.empty();
  pb::MemberListResponse response;
  exchange.SetHeader(0, *response.mutable_header());
  for (const MemberInfo& info : list.members) {
    pb::Member& member = *response.add_members();
    member.set_id(info.id);
    // Clients take a member without a name for one that has never started.
    const bool started = info.connected || !info.directory.empty();
    if (started) member.set_name("node" + std::to_string(info.id));
    member.add_peerurls((tls ? "https://" : "http://") + info.address);
    if (!info.etcd_url.empty()) member.add_clienturls(info.etcd_url);
    member.set_islearner(info.role != MemberRole::kVoter);
  }
  exchange.Reply(response);
}

// The leader lacks the URL of a member that it has never been connected to.
MemberList WithKnownUrls(MemberList list, const MemberList& local) {
  for (MemberInfo& member : list.members) {
    const auto known = std::ranges::find(local.members, member.id, &MemberInfo::id);
    if (known != local.members.end() && member.etcd_url.empty()) member.etcd_url = known->etcd_url;
  }
  return list;
}

void ReplyWithLeadersMembers(const ExchangePtr& exchange, MemberList local) {
  auto options = exchange->options<CallOptions>();
  options.node = local.leader;
  options.timeout =
      std::min(kLeaderListTimeout, (options.timeout + std::chrono::milliseconds(1)) / 2);
  exchange->client().AsyncListMembers(
      options, [exchange, local = std::move(local)](const Result<MemberList>& list) {
        const bool newer = list && list->index >= local.index;
        ReplyWithMembers(*exchange, newer ? WithKnownUrls(*list, local) : local);
      });
}

}  // namespace

void ServeMemberList(const ExchangePtr& exchange, const pb::MemberListRequest& request) {
  exchange->client().AsyncListMembers(
      exchange->options<CallOptions>().Node(exchange->node.id),
      [exchange, linearizable = request.linearizable()](Result<MemberList> list) {
        if (!list) return exchange->Fail(list.error());
        const bool follows = list->leader != 0 && list->leader != list->node;
        if (linearizable && follows) return ReplyWithLeadersMembers(exchange, *std::move(list));
        ReplyWithMembers(*exchange, *list);
      });
}

}  // namespace quorate::etcd_api
