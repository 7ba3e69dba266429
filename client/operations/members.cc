// Calls that list or change the membership, and that transfer leadership.
#include "quorate/members.h"

#include <utility>

#include "client/common/address.h"
#include "client/common/utf8.h"
#include "client/operations/make_call.h"

namespace quorate {

using internal::CallPtr;
using internal::Invalid;
using internal::NewCall;
using internal::Operation;
using wire::FrameType;

std::string_view ToString(MemberRole role) {
  switch (role) {
    case MemberRole::kNone:
      return "none";
    case MemberRole::kLearner:
      return "learner";
    case MemberRole::kVoter:
      return "voter";
  }
  return "unknown";
}

CallPtr AsyncCalls::MakeListMembers(const CallOptions& o) {
  static constexpr Operation kList{.name = "list_members", .type = FrameType::kMembers};
  CallPtr call = NewCall(kList, o);
  call->request = internal::MembersRequest{};
  return call;
}

CallPtr AsyncCalls::MakeChangeMembers(const std::vector<MemberChange>& changes,
                                      const CallOptions& o) {
  static constexpr Operation kChange{
      .name = "change_members", .type = FrameType::kMembers, .changes_cluster = true};
  if (changes.empty()) return MakeListMembers(o);
  CallPtr call = NewCall(kChange, o);
  call->request = internal::MembersRequest{.changes = changes, .force = o.force};
  for (const MemberChange& change : changes) {
    if (FindInvalidUtf8(change.address + " " + change.directory) != std::string_view::npos) {
      Reject(*call, Invalid("the address or directory of a member is not UTF-8"));
    }
    const bool has_address =
        change.kind == MemberChange::Kind::kAdd || change.kind == MemberChange::Kind::kMove;
    if (!has_address || ParseHostPort(change.address)) continue;
    Reject(*call, Invalid("'" + change.address + "' is not a host:port address"));
  }
  return call;
}

CallPtr AsyncCalls::MakeMoveLeader(std::uint64_t to, const CallOptions& o) {
  static constexpr Operation kMoveLeader{
      .name = "move_leader", .type = FrameType::kLead, .changes_cluster = true};
  CallPtr call = NewCall(kMoveLeader, o);
  call->request = internal::MoveLeaderRequest{.to = to};
  return call;
}

}  // namespace quorate
