#include "src/server/service/members_handler.h"

#include <algorithm>
#include <charconv>
#include <format>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "client/common/address.h"
#include "src/node/replica.h"
#include "src/server/auth/authorizer.h"
#include "src/server/protocol/errors.h"
#include "src/server/protocol/member_list.h"
#include "src/server/protocol/membership_errors.h"
#include "src/server/protocol/part_limits.h"
#include "src/server/rpc/request_tracker.h"
#include "src/server/rpc/responder.h"
#include "src/server/util/clock.h"

namespace quorate::server {
namespace {

using Kind = raft::MemberChange::Kind;

// How long a change waits for the previous one. That is usually brief, such as the change with
// which the leader records the members that it has contacted.
constexpr raft::Duration kMaxWaitForPreviousChange{1'000'000};

// Far more than it takes to replace every member of the largest cluster.
constexpr std::size_t kMaxMemberChanges = 1'000;

using Changes = std::vector<raft::MemberChange>;

std::optional<raft::Uuid> ParseDirectory(std::string_view text) {
  constexpr std::size_t kDigits = 16;
  raft::Uuid uuid;
  const auto parse = [](std::string_view digits, std::uint64_t& number) {
    const char* end = digits.data() + digits.size();
    return std::from_chars(digits.data(), end, number, 16).ptr == end;
  };
  if (text.size() != 2 * kDigits || !parse(text.substr(0, kDigits), uuid.high) ||
      !parse(text.substr(kDigits), uuid.low)) {
    return std::nullopt;
  }
  return uuid;
}

bool IsClusterWide(wire::MemberChange::Kind kind) {
  return kind == wire::MemberChange::FREEZE || kind == wire::MemberChange::THAW;
}

Validation<> ValidateMemberChange(const wire::MemberChange& change,
                                  std::set<std::uint64_t>& named) {
  const bool known = wire::MemberChange::Kind_IsValid(change.kind());
  if (!known || change.kind() == wire::MemberChange::NONE) {
    return std::unexpected(
        std::format("unknown membership change kind {}", static_cast<int>(change.kind())));
  }
  if (change.id() == 0 && !IsClusterWide(change.kind())) {
    return std::unexpected("member IDs start at 1");
  }
  if (!named.insert(change.id()).second) {
    return std::unexpected(
        std::format("member {} is listed twice: change it in two steps", change.id()));
  }
  if (change.kind() == wire::MemberChange::RENEW && !ParseDirectory(change.directory())) {
    return std::unexpected(std::format("'{}' is not a data directory ID", change.directory()));
  }
  const bool needs_address =
      change.kind() == wire::MemberChange::ADD || change.kind() == wire::MemberChange::MOVE;
  const auto address = ParseHostPort(change.address());
  if (!needs_address || address) return {};
  return std::unexpected(std::format("member {}: {}", change.id(), address.error()));
}

raft::MemberChange MemberChangeFromWire(const wire::MemberChange& change) {
  static const std::map<wire::MemberChange::Kind, Kind> kKinds = {
      {wire::MemberChange::ADD, Kind::kAdd},       {wire::MemberChange::PROMOTE, Kind::kPromote},
      {wire::MemberChange::DEMOTE, Kind::kDemote}, {wire::MemberChange::REMOVE, Kind::kRemove},
      {wire::MemberChange::MOVE, Kind::kMove},     {wire::MemberChange::RENEW, Kind::kRenew},
      {wire::MemberChange::FREEZE, Kind::kFreeze}, {wire::MemberChange::THAW, Kind::kThaw}};
  const auto address = ParseHostPort(change.address());
  return {kKinds.at(change.kind()), change.id(), address ? address->ToString() : std::string(),
          ParseDirectory(change.directory()).value_or(raft::Uuid())};
}

// Whether the change holds in this configuration, or will once it is no longer joint.
bool IsInEffect(const raft::MemberChange& change, const raft::Configuration& configuration) {
  if (change.kind == Kind::kFreeze) return configuration.frozen;
  if (change.kind == Kind::kThaw) return !configuration.frozen;
  const auto role = NextRole(configuration, change.id);
  const bool is_voter = role == wire::MemberStatus::VOTER;
  const bool is_learner = role == wire::MemberStatus::LEARNER;
  if (change.kind == Kind::kRemove) return !is_voter && !is_learner;
  if (change.kind == Kind::kPromote) return is_voter;
  if (change.kind == Kind::kDemote) return is_learner;
  if (!is_voter && !is_learner) return false;
  const raft::Member& member = *configuration.Find(change.id);
  return change.kind == Kind::kRenew ? member.uuid != change.directory
                                     : member.address == change.address;
}

bool AreInEffect(const Changes& changes, const raft::Configuration& configuration) {
  return std::all_of(changes.begin(), changes.end(), [&](const raft::MemberChange& change) {
    return IsInEffect(change, configuration);
  });
}

}  // namespace

void MembersHandler::Handle(const wire::Frame& frame, Request request) {
  const std::size_t count =
      CountHeaderItems(frame.header, wire::MembersRequest::kChangesFieldNumber, kMaxMemberChanges);
  if (count > kMaxMemberChanges) {
    return deps_.responder.Reject(
        request, MakeError(wire::INVALID,
                           std::format("the request has {} membership changes; the limit is {}",
                                       count, kMaxMemberChanges)));
  }
  wire::MembersRequest members;
  if (!ParseHeader(request, frame, members)) return;
  std::set<std::uint64_t> named;
  for (const wire::MemberChange& change : members.changes()) {
    if (auto valid = ValidateMemberChange(change, named); !valid) {
      return deps_.responder.Reject(request, MakeError(wire::INVALID, std::move(valid.error())));
    }
  }
  request.changes_cluster = members.changes_size() > 0;
  if (!deps_.requests.Admit(request, members.header())) return;
  if (!request.changes_cluster) return Reply(request);
  Change change{.ticket = deps_.requests.Track(std::move(request)).ticket,
                .force = members.force()};
  for (const wire::MemberChange& item : members.changes())
    change.changes.push_back(MemberChangeFromWire(item));
  if (!Advance(change)) waiting_.push_back(std::move(change));
}

void MembersHandler::OnPass() {
  std::erase_if(waiting_, [this](Change& change) { return Advance(change); });
}

bool MembersHandler::Advance(Change& change) {
  const PendingRequest* pending = deps_.requests.Find(change.ticket);
  if (pending == nullptr) return true;  // its deadline has passed
  const Request& request = pending->request;
  const raft::Raft& core = deps_.replica.core();
  const auto reject = [&](wire::Error error) {
    deps_.responder.Reject(request, std::move(error));
    deps_.requests.Release(change.ticket);
    return true;
  };
  if (!change.proposed) {
    const bool busy = core.role() == raft::Role::kLeader &&
                      (!core.MembersSettled() || core.configuration().joint() ||
                       core.transfer_to() != raft::kNoNode);
    const raft::Duration max_wait =
        std::min(kMaxWaitForPreviousChange, (request.deadline - request.received) / 2);
    const bool in_effect = AreInEffect(change.changes, core.configuration());
    if (busy && !in_effect && BootTime() - request.received < max_wait) return false;
    if (auto authorized = deps_.authorizer.Reauthorize(request); !authorized) {
      return reject(std::move(authorized.error()));
    }
    if (auto started = Propose(change); !started) {
      // After an election or a reconnect, followers count as absent until their first reply. The
      // error must come before the client abandons the attempt, at a third of its deadline.
      const bool retry = started.error().because() == wire::NO_QUORUM &&
                         BootTime() - request.received < max_wait / 2;
      return !retry && reject(std::move(started.error()));
    }
    change.proposed = true;
  }
  // This node's log shows the outcome, even if the leader has changed meanwhile.
  const raft::Configuration& committed = core.committed_configuration();
  if (!committed.joint() && AreInEffect(change.changes, committed)) {
    Reply(request);
    deps_.requests.Release(change.ticket);
    return true;
  }
  if (AreInEffect(change.changes, core.configuration())) return false;
  return reject(MakeError(
      wire::SUPERSEDED,
      "the leader changed and the membership change was overwritten, so it did not take effect"));
}

Validation<wire::Error> MembersHandler::Propose(const Change& change) {
  const raft::Raft& core = deps_.replica.core();
  if (core.role() != raft::Role::kLeader) {
    return std::unexpected(
        deps_.responder.NotLeaderError("only the leader can change the membership"));
  }
  Changes remaining;
  std::copy_if(
      change.changes.begin(), change.changes.end(), std::back_inserter(remaining),
      [&](const raft::MemberChange& item) { return !IsInEffect(item, core.configuration()); });
  if (remaining.empty()) return {};
  const auto result = deps_.replica.ChangeMembers(remaining, change.force);
  const auto* rejection = std::get_if<raft::ChangeRejection>(&result);
  if (rejection == nullptr) return {};
  return std::unexpected(MembershipError(*rejection, core));
}

void MembersHandler::Reply(const Request& request) const {
  wire::MemberList list = ListMembers(deps_.replica.core(), BootTime());
  const wire::NodeStatus status = deps_.status();
  for (wire::MemberStatus& member : *list.mutable_members()) {
    const auto address = deps_.addresses.find(member.id());
    if (address != deps_.addresses.end()) member.set_client_address(address->second);
    const auto url = deps_.http_urls.find(member.id());
    if (url != deps_.http_urls.end()) member.set_http_url(url->second);
    const auto peer = std::find_if(status.peers().begin(), status.peers().end(),
                                   [&](const auto& item) { return item.id() == member.id(); });
    if (member.id() == status.id()) {
      member.set_connected(true);
      member.set_etcd_url(status.etcd_url());
    } else if (peer != status.peers().end()) {
      member.set_connected(peer->connected());
      member.set_etcd_url(peer->etcd_url());
    }
  }
  deps_.responder.Send(request, deps_.responder.NewHeader(), list);
}

}  // namespace quorate::server
