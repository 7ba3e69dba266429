#include "tests/sim/checkers/invariants.h"

#include <algorithm>

#include "raft/format.h"

namespace quorate::sim {
namespace {

std::string Text(std::uint64_t value) {
  return std::to_string(value);
}
std::string NodeText(raft::NodeId node) {
  return "node " + std::to_string(node);
}

}  // namespace

void Violate(std::string invariant, std::string detail) {
  throw Violation{std::move(invariant), std::move(detail)};
}

void Invariants::BeginHistory(raft::Position position, std::uint64_t state_hash) {
  Invariants next(static_cast<int>(nodes_.size()) - 1, founders_);
  next.history_ = history_ + 1;
  next.backup_ = position;
  next.backup_hash_ = state_hash;
  next.given_out_ = std::max(given_out_, committed());
  next.committed_.StartAt(position.index);
  *this = std::move(next);
}

void Invariants::CheckLogMatching(NodeState& node, const raft::Entry& entry,
                                  raft::Term previous_term) {
  const auto [it, added] =
      entries_.try_emplace({entry.index, entry.term}, Known{entry, previous_term});
  if (added) return;
  if (it->second.previous_term != previous_term || !(it->second.entry == entry)) {
    Violate("log-matching", "entry " + Text(entry.index) + " of term " + Text(entry.term) +
                                " differs between nodes (boot " + Text(node.boot_id) + ")");
  }
}

void Invariants::OnAppend(raft::NodeId id, const raft::AppendBatch& batch) {
  NodeState& node = nodes_[id];
  if (node.wiped || batch.entries.empty()) return;
  if (batch.reset) return CheckEntries(node, batch.entries, batch.reset->position.term);
  const raft::Index first = batch.entries.front().index;
  if (first > node.record.written_last() + 1) {
    Violate("log-has-no-holes", NodeText(id) + " writes entry " + Text(first) + " after " +
                                    Text(node.record.written_last()));
  }
  // What a snapshot has brought is on the disk as a state; a full disk may hold up older writes,
  // and the one that empties the log for it.
  const raft::Index covered = node.record.covered();
  if (batch.token.term < node.acked.term && first <= node.acked.index &&
      node.acked.index > covered) {
    Violate("acknowledged-entries-stay",
            NodeText(id) + " acknowledged up to " + Text(node.acked.index) + " in term " +
                Text(node.acked.term) + " while a write of term " + Text(batch.token.term) +
                " that replaces the log from " + Text(first) + " on had not reached its disk");
  }
  if (first <= node.applied && node.applied > covered) {
    Violate("applied-entries-stay", NodeText(id) + " has applied " + Text(node.applied) +
                                        " while a write that replaces the log from " + Text(first) +
                                        " on had not reached its disk");
  }
  CheckEntries(node, batch.entries, node.record.WrittenTermAt(first - 1));
}

void Invariants::CheckEntries(NodeState& node, const std::vector<raft::Entry>& entries,
                              raft::Term previous_term) {
  for (const raft::Entry& entry : entries) {
    CheckLogMatching(node, entry, previous_term);
    previous_term = entry.term;
  }
}

void Invariants::OnStart(const Started& started, const storage::LogRecovery& recovery) {
  const auto& [self, applied, damaged] = started;
  const raft::NodeId id = self.id;
  NodeState& node = nodes_[id];
  const auto contradiction = node.record.Contradiction(recovery);
  if (contradiction && !node.wiped)
    Violate("durable-survives", NodeText(id) + " " + *contradiction);
  if (applied.index > recovery.contents.last) {
    Violate("applied-is-in-the-log", NodeText(id) + " has applied " + Text(applied.index) +
                                         " but its log ends at " + Text(recovery.contents.last));
  }
  if (applied.index < node.record.covered() && !node.wiped && !damaged) {
    Violate("flushed-state-survives", NodeText(id) + " has a state at " + Text(applied.index) +
                                          ", but " + Text(node.record.covered()) +
                                          " was on its disk");
  }
  const raft::Position start = recovery.contents.start;
  // There is nothing between a backup and the first entry of the history that begins with it.
  const bool begins =
      start.index == this->start() || (history_ > 0 && start == backup_ && applied == backup_);
  if (applied.index < start.index && !(begins && applied == backup_) && !damaged) {
    Violate("log-starts-within-flushed-state", NodeText(id) + " has a log from " +
                                                   Text(start.index + 1) + " on and a state at " +
                                                   Text(applied.index));
  }
  if (start.index > 0 && !node.wiped && !begins && committed_.TermAt(start.index) != start.term) {
    Violate("log-starts-at-committed", NodeText(id) + " has a log that starts behind entry " +
                                           Text(start.index) + " of term " + Text(start.term) +
                                           ", which is not committed");
  }
  node.record.Restart(recovery, applied.index);
  node.uuid = self.uuid;
  node.boot_id = self.boot_id;
  node.commit = node.applied = applied.index;
  node.term = recovery.hard_state.term;
  node.role = raft::Role::kFollower;
  node.acked = {};
}

void Invariants::OnOpenState(raft::NodeId id, raft::Position at, std::uint64_t state_hash) {
  if (at.index == 0 || nodes_[id].wiped) return;
  if (at == backup_ && state_hash == backup_hash_) return;
  if (committed_.TermAt(at.index) != at.term || committed_.At(at.index).state_hash != state_hash) {
    Violate("same-state-at-same-index",
            NodeText(id) + " opens a state at " + Text(at.index) + " that no node has had there");
  }
}

void Invariants::OnWipe(raft::NodeId id) {
  nodes_[id] = NodeState();
  nodes_[id].wiped = founded();
  nodes_[id].lost_disk = true;
  const bool all = std::all_of(nodes_.begin() + 1, nodes_.begin() + 1 + founders_,
                               [](const NodeState& node) { return node.lost_disk; });
  if (!all || founded()) return;
  leaders_.clear();  // nobody remembers that there were any
  entries_.clear();
  committed_.TruncateFrom(start() + 1);
}

void Invariants::OnRenew(raft::NodeId id) {
  nodes_[id] = NodeState();
}

std::function<void()> Invariants::OnImage(SimTime now, raft::NodeId id) {
  NodeState then = nodes_[id];
  then.record.PowerCut(now);
  then.rolled_back = true;
  return [this, id, then = std::move(then)] { nodes_[id] = then; };
}

void Invariants::MaybeFounded(const raft::Entry& entry) {
  if (founded() || entry.kind != raft::EntryKind::kConfiguration) return;
  const auto configuration = raft::Configuration::Decode(entry.data.view());
  if (!configuration->established) return;
  founded_ = configuration;
  founded_at_ = {entry.index, entry.term};
  for (const raft::Member& member : configuration->members) {
    if (nodes_[member.id].uuid != member.uuid) nodes_[member.id].wiped = true;
  }
}

bool Invariants::FoundedOnEveryDisk() const {
  return founded() && std::all_of(nodes_.begin() + 1, nodes_.begin() + 1 + founders_,
                                  [this](const NodeState& node) {
                                    return node.record.Holds(founded_at_.index, founded_at_.term);
                                  });
}

// Whether its directory is that member's.
bool Invariants::Is(const raft::Member& member) const {
  return member.uuid.empty() || nodes_[member.id].uuid == member.uuid;
}

bool Invariants::IsMember(raft::NodeId id) const {
  if (!founded()) return true;
  const raft::Member* member = roll_.committed().Find(id);
  return member != nullptr && Is(*member);
}

// Where disks are lost before the cluster is founded, it may begin again without what only they
// held.
bool Invariants::BegunAgain(raft::Index index) {
  const raft::Term term = committed_.TermAt(index);
  const bool held = std::any_of(nodes_.begin() + 1, nodes_.end(), [&](const NodeState& node) {
    return node.record.Holds(index, term);
  });
  if (founded() || held) return false;
  committed_.TruncateFrom(index);
  return true;
}

void Invariants::CheckNewlyCommitted(const raft::Raft& core, raft::Index index, raft::Term term) {
  // A directory that is gone may have held it.
  const auto holds = [&](const raft::Member& member) {
    const NodeState& node = nodes_[member.id];
    return node.lost_disk || !Is(member) || node.record.Holds(index, term);
  };
  // Behind a joint configuration that is committed, the new voters decide alone.
  const raft::Configuration& last = roll_.committed();
  const bool behind = last.joint() && EntryAt(index).kind != raft::EntryKind::kConfiguration;
  if (!HasMajority(behind ? raft::LeaveJoint(last) : last, holds)) {
    Violate("committed-is-durable-on-a-quorum",
            NodeText(core.id()) + " commits entry " + Text(index) + " of term " + Text(term) +
                ", which too few disks of " + raft::ToString(last) + " hold");
  }
}

void Invariants::CheckCommit(SimTime now, NodeState& node, const raft::Raft& core) {
  if (core.commit() < node.commit) {
    Violate("commit-never-goes-back",
            NodeText(core.id()) + " went from " + Text(node.commit) + " to " + Text(core.commit()));
  }
  if (committed_.empty()) committed_.StartAt(core.log().start().index);
  for (raft::Index index = std::max(node.commit, start()) + 1; index <= core.commit(); ++index) {
    const bool in_log = index >= core.log().start().index;
    if (!in_log && index <= committed_.last()) continue;  // in the snapshot that was installed
    const raft::Term term = core.log().TermAt(index).value_or(0);
    const bool known = index <= committed_.last();
    if (known && committed_.TermAt(index) == term) continue;
    if (known && !BegunAgain(index)) {
      Violate("state-machine-safety", NodeText(core.id()) + " commits entry " + Text(index) +
                                          " of term " + Text(term) + ", but the one of term " +
                                          Text(committed_.TermAt(index)) + " was committed");
    }
    if (index <= given_out_) {
      Violate("no-index-is-given-twice", NodeText(core.id()) + " commits entry " + Text(index) +
                                             ", but an earlier history went up to " +
                                             Text(given_out_));
    }
    committed_.Add({term, now, core.term(), 0});
    roll_.OnCommitted(EntryAt(index));
    CheckNewlyCommitted(core, index, term);
    MaybeFounded(EntryAt(index));
  }
  node.commit = core.commit();
}

void Invariants::CheckLeader(NodeState& node, const raft::Raft& core) {
  const auto [it, added] = leaders_.try_emplace(core.term(), core.id(), node.boot_id);
  if (!added && it->second != std::pair(core.id(), node.boot_id)) {
    Violate("one-leader-per-term", NodeText(core.id()) + " and " + NodeText(it->second.first) +
                                       " both lead term " + Text(core.term()));
  }
  if (node.record.hard_state() != raft::HardState{core.term(), core.id()}) {
    Violate("own-vote-is-durable", NodeText(core.id()) + " leads term " + Text(core.term()) +
                                       " before its vote for itself is on its disk");
  }
  if (founded()) CheckOneCommits();
  for (raft::Index index = std::max(start() + 1, core.log().start().index);
       index <= committed_.last(); ++index) {
    const Committed& committed = committed_.At(index);
    if (committed.known_in < core.term() && core.log().TermAt(index) != committed.term &&
        !BegunAgain(index)) {
      Violate("leader-completeness", NodeText(core.id()) + " leads term " + Text(core.term()) +
                                         " without the committed entry " + Text(index) +
                                         " of term " + Text(committed.term));
    }
  }
}

// Of several leaders only that of the latest term can find a majority: those of earlier ones would
// need somebody who has voted since.
void Invariants::CheckOneCommits() const {
  const NodeState* last = nullptr;
  for (const NodeState& node : nodes_) {
    const bool leads = node.role == raft::Role::kLeader && !node.wiped;
    if (leads && (last == nullptr || node.term > last->term)) last = &node;
  }
  for (const NodeState& node : nodes_) {
    if (node.role != raft::Role::kLeader || node.wiped || &node == last) continue;
    const auto obeys = [&](const raft::Member& member) {
      const NodeState& other = nodes_[member.id];
      return Is(member) && !other.rolled_back && other.record.hard_state().term <= node.term;
    };
    if (!HasMajority(node.configuration, obeys)) continue;
    Violate("one-leader-commits", "the leader of term " + Text(last->term) + " is elected, and " +
                                      "that of term " + Text(node.term) + " could still commit");
  }
}

void Invariants::OnEvent(SimTime now, const raft::Raft& core) {
  NodeState& node = nodes_[core.id()];
  node.record.Settle(now);
  if (core.term() < node.term) {
    Violate("term-never-goes-back",
            NodeText(core.id()) + " went from " + Text(node.term) + " to " + Text(core.term()));
  }
  const bool elected = core.role() == raft::Role::kLeader &&
                       (node.role != raft::Role::kLeader || node.term != core.term());
  node.term = core.term();
  node.role = core.role();
  node.applied = std::max(node.applied, core.applied());
  if (elected ||
      (node.role == raft::Role::kLeader && node.configured_at != core.configuration_index())) {
    node.configuration = core.configuration();
    node.configured_at = core.configuration_index();
  }
  if (elected) CheckLeader(node, core);
  if (core.commit() != node.commit) CheckCommit(now, node, core);
  CheckLeases(now);
}

// A read could come at any moment, also to who has been stopped and goes on right now.
void Invariants::CheckLeases(SimTime now) const {
  for (std::size_t id = 1; id < nodes_.size(); ++id) {
    const NodeState& node = nodes_[id];
    if (now >= node.lease.until || node.commit >= committed_.last()) continue;
    Violate("who-holds-a-lease-knows-all",
            NodeText(id) + " may serve " + Text(node.commit) + " as the leader of term " +
                Text(node.lease.term) + " for another " + Text((node.lease.until - now).count()) +
                " us, but " + Text(committed_.last()) + " is committed");
  }
}

void Invariants::OnSend(SimTime now, const raft::Raft& core, const raft::Message& message) {
  if (message.to == raft::kNoNode || message.to >= nodes_.size() || message.to == message.from) {
    Violate("messages-have-a-recipient", NodeText(message.from) + " sends to " + Text(message.to));
  }
  NodeState& node = nodes_[message.from];
  node.record.Settle(now);
  const raft::HardState& durable = node.record.hard_state();
  if (const auto* vote = std::get_if<raft::VoteReply>(&message.body)) {
    if (vote->granted && !vote->pre_vote &&
        durable != raft::HardState{vote->for_term, message.to}) {
      Violate("vote-is-durable", NodeText(message.from) + " grants its vote in term " +
                                     Text(vote->for_term) + " to " + NodeText(message.to) +
                                     " before that is on its disk");
    }
  }
  const auto* ack = std::get_if<raft::AppendReply>(&message.body);
  const auto* heartbeat = std::get_if<raft::HeartbeatReply>(&message.body);
  const bool promises = (ack != nullptr && (ack->accepted || ack->round > 0)) ||
                        (heartbeat != nullptr && heartbeat->round > 0);
  if (promises && durable.term != message.term) {
    Violate("term-is-durable", NodeText(message.from) + " answers the leader of term " +
                                   Text(message.term) + " before that term is on its disk");
  }
  if (ack == nullptr || !ack->accepted) return;
  if (ack->durable > start() &&
      !node.record.Certain(ack->durable, core.log().TermAt(ack->durable).value_or(0))) {
    Violate("acknowledged-is-durable", NodeText(message.from) + " acknowledges entry " +
                                           Text(ack->durable) + ", which its disk does not hold");
  }
  node.acked = {ack->durable, message.term};
}

void Invariants::OnApply(SimTime now, raft::NodeId id, const raft::Entry& entry,
                         std::uint64_t state_hash) {
  NodeState& node = nodes_[id];
  node.record.Settle(now);
  if (committed_.TermAt(entry.index) != entry.term) {
    Violate("only-committed-is-applied", NodeText(id) + " applies entry " + Text(entry.index) +
                                             " of term " + Text(entry.term) +
                                             ", which is not committed");
  }
  if (!(EntryAt(entry.index) == entry)) {
    Violate("state-machine-safety", NodeText(id) + " applies other bytes at " + Text(entry.index));
  }
  if (!node.record.Certain(entry.index, entry.term)) {
    Violate("applied-is-durable", NodeText(id) + " applies entry " + Text(entry.index) +
                                      " before it is in its own durable log");
  }
  node.applied = entry.index;
  std::uint64_t& hash = committed_.At(entry.index).state_hash;
  if (hash == 0) hash = state_hash;
  if (hash != state_hash) {
    Violate("same-state-at-same-index",
            NodeText(id) + " has another state after entry " + Text(entry.index));
  }
}

void Invariants::OnServed(raft::NodeId id, raft::Index index, raft::Index before) {
  NodeState& node = nodes_[id];
  if (index < before) {
    Violate("eventual-read-never-goes-back",
            NodeText(id) + " serves " + Text(index) + " after it served " + Text(before));
  }
  node.served = std::max(node.served, index);
}

void Invariants::OnFreshness(raft::NodeId id, SimTime at, raft::Index index) {
  const raft::Index committed = CommittedBy(at);
  if (committed > index) {
    Violate("anchor-never-lies", NodeText(id) + " claims that nothing after " + Text(index) +
                                     " was committed by " +
                                     Text(static_cast<std::uint64_t>(at.count())) + " us, but " +
                                     Text(committed) + " was");
  }
}

const raft::Entry& Invariants::EntryAt(raft::Index index) const {
  const auto known = entries_.find({index, committed_.TermAt(index)});
  if (known == entries_.end()) {
    Violate("committed-is-written", "entry " + Text(index) + " is committed, but is in no log");
  }
  return known->second.entry;
}

}  // namespace quorate::sim
