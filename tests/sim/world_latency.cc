// The last part of a run in the regions profile: every read level must succeed at every node,
// at the first attempt and within its limit.
#include <algorithm>
#include <memory>
#include <string>

#include "tests/sim/world.h"

namespace quorate::sim {
namespace {

constexpr int kLeaderPlacements = 2;
constexpr int kSamples = 3;  // for each placement, with and without writes
// Long enough for a new leader to hear from every member and for anchors to arrive.
constexpr SimTime kSettleTime = Seconds(1);

std::string InMicros(SimTime time) {
  return std::to_string(time.count()) + " us";
}

}  // namespace

void World::CheckLatencies() {
  if (plan_.profile != Profile::kRegions) return;
  DemoteLearners();
  for (int placement = 0; placement < kLeaderPlacements; ++placement) {
    LatencyLimits limits{.regions = plan_.network.regions,
                         .heartbeat = plan_.raft.heartbeat,
                         .voters = invariants_.roll().committed().voters.incoming,
                         .polls = plan_.raft.polling != raft::Polling::kNever,
                         .leases = plan_.raft.lease_reads};
    limits.leader = limits.voters[random_.Below(limits.voters.size())];
    MoveLeader(limits.leader);
    TimeEveryLevel(limits);
    // The first client is left for the writes that session reads follow.
    for (std::size_t i = 1; i < clients_.size(); ++i) clients_[i]->Start();
    limits.writes = true;
    TimeEveryLevel(limits);
    for (const auto& client : clients_) client->Stop();
    Converge();
  }
}

// The nodes with the highest ids become the learners.
void World::DemoteLearners() {
  const int voters = plan_.nodes - plan_.learners;
  for (int id = plan_.nodes; id > voters; --id) {
    MoveLeader(1);
    const raft::MemberChange demote{raft::MemberChange::Kind::kDemote,
                                    static_cast<raft::NodeId>(id)};
    nodes_[1]->ChangeMembers([demote] { return std::vector{demote}; }, [](const Node::Changed&) {});
    Converge();
    if (invariants_.roll().committed().IsVoter(demote.id)) {
      Violate("healed-cluster-serves", "node " + std::to_string(id) + " is not demoted");
    }
  }
}

void World::MoveLeader(raft::NodeId to) {
  const raft::NodeId from = LeaderBut(to);
  if (from != raft::kNoNode) nodes_[from]->TransferLeadership(to);
  if (!RunUntil([&] { return LeaderBut(raft::kNoNode) == to; }, plan_.convergence_limit)) {
    Violate("healed-cluster-serves", "leadership does not move to node " + std::to_string(to));
  }
  RunUntil(events_.now() + kSettleTime);
}

void World::TimeEveryLevel(const LatencyLimits& limits) {
  using server::OnUnmet;
  using server::ReadNeed;
  const SimTime local = LatencyLimits::kLocalTime;
  for (int sample = 0; sample < kSamples; ++sample) {
    RunUntil(events_.now() + random_.Between(plan_.raft.heartbeat, plan_.raft.heartbeat * 4));
    TimeReads("strong", [&](raft::NodeId id) {
      return TimedRead{{.max_age = SimTime{0}}, limits.StrongRead(id)};
    });
    TimeReads("tightly bounded", [&](raft::NodeId id) {
      return TimedRead{{.max_age = SimTime{1}}, limits.StrongRead(id)};
    });
    TimeReads("bounded", [&](raft::NodeId id) {
      return TimedRead{{.max_age = limits.ProvenAge(id), .on_unmet = OnUnmet::kRefuse}, local};
    });
    TimeReads("eventual",
              [&](raft::NodeId) { return TimedRead{{.on_unmet = OnUnmet::kRefuse}, local}; });
  }
  // Clients have no delay of their own, so the token overtakes the news of its commit.
  Client& writer = *clients_.front();
  writer.RunOnce(OperationKind::kPut, limits.leader, plan_.clients.deadline, {});
  while (!writer.idle()) events_.RunNext(SimTime::max());
  const ReadNeed own_write{.min_index = writer.token().index, .min_term = writer.token().term};
  TimeReads("session",
            [&](raft::NodeId id) { return TimedRead{own_write, limits.SessionRead(id)}; });
}

// Sends one read to every node at the same moment, and waits for the replies.
void World::TimeReads(const char* level, const std::function<TimedRead(raft::NodeId)>& read_for) {
  struct Answer {
    bool served;
    SimTime at;
  };
  const SimTime sent = events_.now();
  const auto answers = std::make_shared<std::map<raft::NodeId, Answer>>();
  for (raft::NodeId id = 1; id < nodes_.size(); ++id) {
    const server::ReadNeed need = read_for(id).need;
    const auto kind = need.strong() ? OperationKind::kStrongRead : OperationKind::kWeakRead;
    nodes_[id]->Submit({kind, "k0", {}, {}, need, plan_.clients.deadline},
                       [this, answers, id](const Reply& reply) {
                         (*answers)[id] = {reply.status == ReplyStatus::kOk, events_.now()};
                       });
  }
  RunUntil([&] { return answers->size() == nodes_.size() - 1; }, plan_.clients.deadline);
  for (raft::NodeId id = 1; id < nodes_.size(); ++id) {
    const std::string read = std::string("the ") + level + " read sent to node " +
                             std::to_string(id) + " at " + InMicros(sent);
    const auto answer = answers->find(id);
    if (answer == answers->end() || !answer->second.served) {
      Violate("every-level-succeeds", read + " fails");
    }
    const SimTime took = answer->second.at - sent;
    if (const SimTime limit = read_for(id).limit; took > limit) {
      Violate("reads-meet-their-limit",
              read + " takes " + InMicros(took) + ", and its limit is " + InMicros(limit));
    }
  }
}

}  // namespace quorate::sim
