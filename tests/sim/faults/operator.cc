#include "tests/sim/faults/operator.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "raft/injected_bugs.h"

namespace quorate::sim {
namespace {

constexpr SimTime kPollInterval = Millis(50);
constexpr SimTime kRemovalNoticeInterval = Seconds(1);

std::string ToString(const raft::MemberChange& change) {
  constexpr const char* kNames[] = {"add", "promote", "demote", "remove", "move"};
  return std::string(kNames[static_cast<std::size_t>(change.kind)]) + " " +
         std::to_string(change.id);
}

std::string ToString(const std::vector<raft::MemberChange>& changes) {
  std::string text;
  for (const raft::MemberChange& change : changes)
    text += (text.empty() ? "" : ", ") + ToString(change);
  return text;
}

std::string ToString(const Node::Changed& changed) {
  if (const auto* index = std::get_if<raft::Index>(&changed))
    return "entry " + std::to_string(*index);
  const auto& rejection = std::get<raft::ChangeRejection>(changed);
  return "refused: " + std::to_string(rejection.member) + " " + raft::ToString(rejection.error);
}

}  // namespace

void Operator::Start() {
  if (env_.plan.newcomers == 0) return;
  ScheduleNextChange();
  PollMachines();
  NotifyRemovedMembers();
}

void Operator::ScheduleNextChange() {
  const SimTime mean = rejected_.empty() ? env_.plan.change_mean : env_.plan.raft.election / 4;
  env_.events.After(random_.Interval(mean), [this] {
    if (finished_) return;
    random_.Chance(0.1) ? TransferLeadership() : Change();
    ScheduleNextChange();
  });
}

void Operator::Finish() {
  finished_ = true;
}

Node* Operator::AnyLeader() {
  std::vector<Node*> leaders;
  for (std::size_t id = 1; id < nodes_.size(); ++id) {
    Node& node = *nodes_[id];
    if (node.up() && node.core().role() == raft::Role::kLeader) leaders.push_back(&node);
  }
  return leaders.empty() ? nullptr : leaders[random_.Below(leaders.size())];
}

void Operator::TransferLeadership() {
  Node* leader = AnyLeader();
  if (leader != nullptr) leader->TransferLeadership(AnyNode());
}

// A machine without a directory joins as soon as the cluster expects it. Some other machines lose
// their directory.
void Operator::PollMachines() {
  for (std::size_t id = 1; id < nodes_.size(); ++id) {
    Node& node = *nodes_[id];
    if (node.vacant() && IsInvited(node)) node.Join();
    if (!finished_ && random_.Chance(0.05)) MaybeVacate(node);
  }
  env_.events.After(kPollInterval, [this] { PollMachines(); });
}

// Models how PeerTransport disconnects a removed member, which then repeats the handshake.
void Operator::NotifyRemovedMembers() {
  for (std::size_t id = 1; id < nodes_.size(); ++id) {
    Node& node = *nodes_[id];
    if (!node.up()) continue;
    const auto tells = [&](const raft::Member& member) {
      const Node& peer = *nodes_[member.id];
      const bool cut =
          env_.network.IsCut(node.id(), member.id) || env_.network.IsCut(member.id, node.id());
      return !cut && peer.up() &&
             peer.core().committed_configuration().IsRetired(node.core().self().uuid);
    };
    const std::vector<raft::Member>& members = node.core().configuration().members;
    const auto peer = std::find_if(members.begin(), members.end(), tells);
    if (peer != members.end()) nodes_[peer->id]->Admits(node);
  }
  env_.events.After(kRemovalNoticeInterval, [this] { NotifyRemovedMembers(); });
}

// Models the check of a joining node in src/server/peer/handshake.cc, made by one of the nodes
// that --join names.
bool Operator::IsInvited(const Node& node) {
  constexpr raft::Duration kMaxStaleness{2'000'000};
  Node& asked = *nodes_[AnyNode()];
  if (!asked.up() || !asked.core().committed_configuration().established) return false;
  const std::optional<raft::Duration> age = asked.Age();
  if (!age || *age > kMaxStaleness) return false;
  const raft::Member* member = asked.core().configuration().Find(node.id());
  const bool in_place = env_.plan.bug == raft::InjectedBug::kReplacedInPlace;
  return member != nullptr && (member->uuid.empty() || in_place);
}

// Discards the directory of a lost or removed node, and occasionally a healthy one.
void Operator::MaybeVacate(Node& node) {
  const bool useless = node.out() || node.lost();
  if (node.vacant() || !losses_.MayLose(node.id())) return;
  if (!useless && !random_.Chance(0.02)) return;
  if (!node.down()) node.CutPower();
  node.Vacate();
}

void Operator::Change() {
  Node* leader = AnyLeader();
  if (leader == nullptr) return;
  struct Attempt {
    std::vector<raft::MemberChange> changes;
    raft::Configuration next;
  };
  const auto attempt = std::make_shared<Attempt>();
  const auto choose = [this, leader, attempt] {
    const raft::Configuration& now = leader->core().configuration();
    attempt->changes = Choose(now);
    const auto changed = raft::ApplyChanges(now, attempt->changes);
    if (const auto* next = std::get_if<raft::Configuration>(&changed)) attempt->next = *next;
    return attempt->changes;
  };
  const auto note = [this, leader, attempt](const Node::Changed& changed) {
    env_.trace.Event(env_.events.now(), leader->id(), "change", {changed.index()},
                     [&] { return ToString(attempt->changes) + ": " + ToString(changed); });
    const auto* index = std::get_if<raft::Index>(&changed);
    if (index == nullptr) {
      rejected_ = attempt->changes;
      return;
    }
    ++changes_;
    env_.invariants.roll().OnProposed({*index, leader->core().term()}, attempt->next);
  };
  leader->ChangeMembers(choose, note);
}

std::vector<raft::MemberChange> Operator::Choose(const raft::Configuration& now) {
  std::vector<raft::MemberChange> changes = std::exchange(rejected_, {});
  if (changes.empty() || random_.Chance(0.2)) {
    changes.resize(1 + random_.Below(6) / 4);
    for (raft::MemberChange& change : changes) change = ChooseFor(AnyNode(), now);
  }
  const auto changed = raft::ApplyChanges(now, changes);
  const auto* next = std::get_if<raft::Configuration>(&changed);
  const auto serves = [this](const raft::Member& member) {
    return nodes_[member.id]->Serves(member);
  };
  if (next != nullptr && !HasMajority(*next, serves)) return {};
  return changes;
}

// Prefers changes that lead to more working voters.
raft::MemberChange Operator::ChooseFor(raft::NodeId id, const raft::Configuration& now) {
  using Kind = raft::MemberChange::Kind;
  const auto change = [&](Kind kind) {
    const std::string address =
        "node" + std::to_string(id) + "." + std::to_string(random_.Below(9));
    return raft::MemberChange{kind, id, address};
  };
  const raft::Member* member = now.Find(id);
  const std::uint64_t choice = random_.Below(20);
  if (choice == 0) return change(static_cast<Kind>(random_.Below(5)));  // valid or not
  if (member == nullptr) return change(Kind::kAdd);
  if (!nodes_[id]->Serves(*member) && !member->uuid.empty()) return change(Kind::kRemove);
  if (!now.IsVoter(id)) return change(choice < 18 ? Kind::kPromote : Kind::kRemove);
  const bool spared = now.voters.incoming.size() > 1 + random_.Below(4);
  if (!spared) return change(Kind::kMove);
  return change(choice < 8 ? Kind::kDemote : Kind::kRemove);
}

}  // namespace quorate::sim
