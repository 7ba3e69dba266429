#include "src/etcd_api/cluster/maintenance.h"

#include <algorithm>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace quorate::etcd_api {
namespace {

constexpr std::chrono::milliseconds kSpacePollInterval{100};

// Calls `use` with this node's status, or fails the call.
void WithOwnStatus(const ExchangePtr& exchange, std::function<void(const NodeStatus&)> use) {
  exchange->client().AsyncStatus(
      exchange->node.client_options.endpoints.front(), exchange->options<CallOptions>(),
      [exchange, use = std::move(use)](const Result<NodeStatus>& status) {
        status ? use(*status) : exchange->Fail(status.error());
      });
}

std::vector<std::uint64_t> MembersOutOfSpace(const NodeStatus& status) {
  std::vector<std::uint64_t> members;
  if (status.disk.full || status.disk.database_full) members.push_back(status.id);
  for (const PeerStatus& peer : status.peers) {
    if (peer.out_of_space) members.push_back(peer.id);
  }
  std::ranges::sort(members);
  return members;
}

bool IsOutOfSpace(const NodeStatus& status, std::uint64_t member) {
  return std::ranges::binary_search(MembersOutOfSpace(status), member);
}

// The space of deleted and compacted data returns in the background. This calls `done` when the
// member has space, or with false shortly before the deadline.
void AwaitSpace(const ExchangePtr& exchange, std::uint64_t member, Call::Clock::time_point deadline,
                const std::function<void(bool has_space)>& done) {
  WithOwnStatus(exchange, [exchange, member, deadline, done](const NodeStatus& status) {
    if (!IsOutOfSpace(status, member)) return done(true);
    if (Call::Clock::now() + kSpacePollInterval >= deadline) return done(false);
    auto timer =
        std::make_shared<boost::asio::steady_timer>(exchange->node.loop, kSpacePollInterval);
    timer->async_wait([exchange, member, deadline, done, timer](auto /*error*/) {
      if (!exchange->call->ended()) AwaitSpace(exchange, member, deadline, done);
    });
  });
}

void ReplyWithStatus(const Exchange& exchange, const NodeStatus& status) {
  pb::StatusResponse response;
  exchange.SetLatestHeader(status.applied, *response.mutable_header());
  response.set_version(exchange.node.version);
  // etcdctl divides by the size.
  const auto bytes =
      std::max<std::int64_t>(static_cast<std::int64_t>(status.disk.database_bytes), 1);
  response.set_dbsize(bytes);
  response.set_dbsizeinuse(bytes);
  response.set_leader(status.leader);
  response.set_raftindex(status.commit);
  response.set_raftterm(status.term);
  response.set_raftappliedindex(status.applied);
  response.set_islearner(status.member != "voter");
  response.set_storageversion(ClusterVersionOf(exchange.node.version));
  // Without a limit, the disk is the quota.
  const DiskStatus& disk = status.disk;
  response.set_dbsizequota(static_cast<std::int64_t>(disk.max_database_bytes != 0
                                                         ? disk.max_database_bytes
                                                         : disk.database_bytes + disk.free_bytes));
  response.mutable_downgradeinfo();
  if (status.leader == 0) response.add_errors("etcdserver: no leader");
  for (const std::uint64_t member : MembersOutOfSpace(status)) {
    response.add_errors("memberID:" + std::to_string(member) + " alarm:NOSPACE ");
  }
  exchange.Reply(response);
}

void ReplyWithAlarms(const Exchange& exchange, std::uint64_t revision,
                     const std::vector<std::uint64_t>& members) {
  pb::AlarmResponse response;
  exchange.SetLatestHeader(revision, *response.mutable_header());
  for (const std::uint64_t member : members) {
    pb::AlarmMember& alarm = *response.add_alarms();
    alarm.set_memberid(member);
    alarm.set_alarm(pb::AlarmType::NOSPACE);
  }
  exchange.Reply(response);
}

Status StillOutOfSpaceStatus(std::uint64_t member) {
  return OwnError(Code::kFailedPrecondition,
                  "member " + std::to_string(member) +
                      " is still out of space. Its alarm clears by itself once it has space again: "
                      "run `quorate doctor` for the cause");
}

// As in etcd, the response to a deactivation lists the alarm that has ended.
void AnswerAlarm(const ExchangePtr& exchange, const pb::AlarmRequest& request,
                 const NodeStatus& status) {
  const std::uint64_t revision = status.applied;
  const std::uint64_t member = request.memberid();
  const bool selected =
      request.alarm() == pb::AlarmType::NONE || request.alarm() == pb::AlarmType::NOSPACE;
  if (selected && request.action() == pb::GET) {
    return ReplyWithAlarms(*exchange, revision, MembersOutOfSpace(status));
  }
  if (!selected || !IsOutOfSpace(status, member)) return ReplyWithAlarms(*exchange, revision, {});
  AwaitSpace(exchange, member, Call::Clock::now() + exchange->Timeout(),
             [exchange, revision, member](bool has_space) {
               has_space ? ReplyWithAlarms(*exchange, revision, {member})
                         : exchange->Fail(StillOutOfSpaceStatus(member));
             });
}

void FailLeaderMove(const Exchange& exchange, const Error& error) {
  switch (error.code) {
    case ErrorCode::kNotLeader:
      return exchange.Fail(EtcdError(Code::kFailedPrecondition, "not leader", error.detail));
    case ErrorCode::kInvalid:
      return exchange.Fail(
          EtcdError(Code::kFailedPrecondition, "bad leader transferee", error.detail));
    case ErrorCode::kNotNow:
      return exchange.Fail(OwnError(Code::kFailedPrecondition, error.detail));
    default:
      return exchange.Fail(error);
  }
}

}  // namespace

void ServeStatus(const ExchangePtr& exchange, const pb::StatusRequest& /*request*/) {
  WithOwnStatus(exchange,
                [exchange](const NodeStatus& status) { ReplyWithStatus(*exchange, status); });
}

void ServeAlarm(const ExchangePtr& exchange, const pb::AlarmRequest& request) {
  if (request.action() != pb::GET && request.action() != pb::DEACTIVATE) {
    return exchange->Fail(OwnError(Code::kUnimplemented,
                                   "alarms cannot be raised manually. To make the cluster reject "
                                   "writes, run `quorate freeze`"));
  }
  WithOwnStatus(exchange, [exchange, request](const NodeStatus& status) {
    AnswerAlarm(exchange, request, status);
  });
}

void ServeMoveLeader(const ExchangePtr& exchange, const pb::MoveLeaderRequest& request) {
  // The native call would choose a member.
  if (request.targetid() == 0) {
    return FailLeaderMove(
        *exchange, {.code = ErrorCode::kInvalid, .detail = "member IDs start at 1", .leader = {}});
  }
  exchange->client().AsyncMoveLeader(request.targetid(),
                                     exchange->options<CallOptions>().Node(exchange->node.id),
                                     [exchange](const Result<Leadership>& moved) {
                                       if (!moved) return FailLeaderMove(*exchange, moved.error());
                                       pb::MoveLeaderResponse response;
                                       exchange->SetHeader(0, *response.mutable_header());
                                       exchange->Reply(response);
                                     });
}

void ServeDefragment(const ExchangePtr& exchange, const pb::DefragmentRequest& /*request*/) {
  const auto reply = [exchange](const Result<Access>& access) {
    if (!access) return exchange->Fail(access.error());
    if (!access->administers) {
      return exchange->Fail(EtcdError(Code::kPermissionDenied, "permission denied",
                                      "Defragment requires administrator permission"));
    }
    exchange->node.defragment();
    AwaitSpace(exchange, exchange->node.id, Call::Clock::now() + exchange->Timeout(),
               [exchange](bool /*has_space*/) {
                 pb::DefragmentResponse response;
                 exchange->SetHeader(0, *response.mutable_header());
                 exchange->Reply(response);
               });
  };
  exchange->client().AsyncReadAccess(exchange->options<CallOptions>().Node(exchange->node.id),
                                     reply);
}

}  // namespace quorate::etcd_api
