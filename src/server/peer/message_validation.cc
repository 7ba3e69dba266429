#include "src/server/peer/message_validation.h"

#include <algorithm>

namespace quorate::server {
namespace {

// Every later leader has all committed entries (Raft's leader completeness property).
bool ContradictsCommittedEntries(const raft::Raft& core, const raft::Append& append) {
  const auto contradicts = [&core](raft::Position position) {
    const auto term = core.log().TermAt(position.index);
    return position.index <= core.commit() && term && *term != position.term;
  };
  return contradicts(append.previous) ||
         std::ranges::any_of(append.entries, [&](const auto& entry) {
           return contradicts({entry.index, entry.term});
         });
}

}  // namespace

Validation<const char*> ValidatePeerMessage(const raft::Raft& core, const raft::Message& message) {
  if (message.term < core.term()) return {};  // the core ignores messages of older terms
  const auto* append = std::get_if<raft::Append>(&message.body);
  const bool from_leader = append != nullptr ||
                           std::holds_alternative<raft::Heartbeat>(message.body) ||
                           std::holds_alternative<raft::SnapshotOffer>(message.body);
  const bool leading_same_term = message.term == core.term() && core.role() == raft::Role::kLeader;
  if (from_leader && leading_same_term) {
    return std::unexpected(
        "the peer claims to be the leader in a term in which this node is the leader");
  }
  if (append != nullptr && ContradictsCommittedEntries(core, *append)) {
    return std::unexpected("the leader contradicts committed entries");
  }
  const auto* reply = std::get_if<raft::AppendReply>(&message.body);
  if (reply != nullptr && leading_same_term && reply->accepted &&
      reply->verified > core.log().last()) {
    return std::unexpected("the peer acknowledged entries that this node does not have");
  }
  return {};
}

}  // namespace quorate::server
