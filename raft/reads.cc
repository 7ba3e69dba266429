// Linearizable reads from any node: numbered ReadIndex rounds (thesis 6.4), and the anchors
// that they yield.
#include <algorithm>
#include <functional>
#include <utility>

#include "base/situation.h"
#include "raft/injected_bugs.h"
#include "raft/raft.h"

namespace quorate::raft {

bool Raft::TermStartCommitted() const {
  return AsLeader() != nullptr && commit_ >= AsLeader()->term_start;
}

// Before the founding is done there may be a second one, and nothing that was said would hold.
bool Raft::ServesReads() const {
  return TermStartCommitted() && committed_configuration().founded();
}

// Whether a message of this term from `peer` replaces a round. Both nodes were in this term at or
// after the moment at which it was sent. If they form a quorum, no later leader existed at that
// moment, so the commit index covers everything that was committed by then.
bool Raft::ConfirmedBy(NodeId peer) const {
  const VoterSet& voters = configuration().voters;
  const auto in_pair = [this, peer](NodeId id) { return id == peer || IsSelf(id) ? 1 : -1; };
  bool quorum = TallyVotes(voters, in_pair) == VoteResult::kWon;
  QUORATE_INJECTED_BUG(kPairWithLearner) quorum = quorum || !voters.Contains(peer);
  QUORATE_INJECTED_BUG(kPairOfAnyVoters) quorum = voters.Contains(peer);
  QUORATE_INJECTED_BUG(kPairInOneHalf) {
    quorum = TallyVotes({voters.incoming, {}}, in_pair) == VoteResult::kWon;
  }
  QUORATE_INJECTED_BUG(kPairBeforeNoop) return quorum && committed_configuration().founded();
  return quorum && ServesReads();
}

void Raft::RequestRead(Time now, std::uint64_t id) {
  if (Leader* leader = AsLeader()) {
    TakeUpRead(now, *leader, {kNoNode, id, 0});
  } else {
    ForwardRead(now, id);
  }
}

void Raft::Handle(Time now, NodeId from, const ReadIndexRequest& request) {
  const WaitingRead read{from, request.id, 0};
  if (Leader* leader = AsLeader()) {
    if (const auto peer = leader->peers.find(from); peer != leader->peers.end()) {
      peer->second.reads_at = log_.last();
    }
    TakeUpRead(now, *leader, read);
  } else {
    AnswerRead(read, ReadFailure::kLeaderChanged);
  }
}

void Raft::TakeUpRead(Time now, Leader& leader, WaitingRead read) {
  if (!configuration().founded()) return AnswerRead(read, ReadFailure::kNoLeader);
  if (const auto committed = CommittedUnderLease(now)) {
    read.index = *committed;
    return AnswerRead(read, ReadFailure::kNone, /*lease=*/true);
  }
  if (read.from != kNoNode && ConfirmedBy(read.from)) {
    read.index = commit_;
    return AnswerRead(read, ReadFailure::kNone);
  }
  if (leader.rounds.waiting.size() >= options_.max_forwarded_reads) {
    return AnswerRead(read, ReadFailure::kOverloaded);
  }
  QUORATE_INJECTED_BUG(kUnconfirmedRead) {
    if (TermStartCommitted()) {
      read.index = commit_;
      return AnswerRead(read, ReadFailure::kNone);
    }
  }
  QUORATE_INJECTED_BUG(kInFlightRoundAck) {
    if (!leader.rounds.in_flight.empty()) {
      read.index = commit_;
      return leader.rounds.in_flight.back().reads.push_back(read);
    }
  }
  QUORATE_SITUATION_IF("read-before-first-commit", !TermStartCommitted());
  QUORATE_SITUATION_IF("read-during-round", !leader.rounds.in_flight.empty());
  QUORATE_SITUATION_IF("pair-is-no-quorum", read.from != kNoNode && ServesReads());
  leader.rounds.waiting.push_back(read);
}

// Over a long round trip, rounds are spread out so that they do not reach Rounds::kMaxInFlight.
// Otherwise they would start in bursts, and reads would wait for the gaps between those.
Duration Raft::RoundSpacing() const {
  constexpr int kRoundsPerTrip = Rounds::kMaxInFlight * 3 / 4;
  return std::max(options_.round_spacing, round_trip_.smallest() / kRoundsPerTrip);
}

// All reads that wait share the next round.
bool Raft::RoundDue(Time now) const {
  const Rounds& rounds = AsLeader()->rounds;
  bool may_serve = ServesReads();
  QUORATE_INJECTED_BUG(kReadBeforeNoop) may_serve = true;
  if (rounds.waiting.empty() || rounds.Full() || !may_serve) return false;
  return rounds.in_flight.empty() || now - rounds.in_flight.back().started >= RoundSpacing();
}

void Raft::StartRound(Time now) {
  Leader* leader = AsLeader();
  const bool own_term = log_.TermAt(commit_) == term();
  bool take_reads = ServesReads();
  QUORATE_INJECTED_BUG(kReadBeforeNoop) take_reads = true;
  Round& round = leader->rounds.Start(now, commit_, own_term, take_reads);
  for (const auto& [id, peer] : leader->peers) {
    if (peer.clock) round.clocks[id] = *peer.clock;
  }
  // A peer is spare if those that have acknowledged later rounds form a quorum with the leader.
  const auto is_spare = [&](NodeId id, const Progress& peer) {
    const auto is_ahead = [&](NodeId other_id) {
      if (IsSelf(other_id)) return 1;
      const auto other = leader->peers.find(other_id);
      if (other == leader->peers.end()) return -1;
      return std::pair(other->second.round, id) > std::pair(peer.round, other_id) ? 1 : -1;
    };
    return TallyVotes(configuration().voters, std::cref(is_ahead)) == VoteResult::kWon;
  };
  const bool earlier_rounds_confirmed = leader->rounds.in_flight.size() == 1;
  for (auto& [id, peer] : leader->peers) {
    // When rounds follow each other closely, a peer that no quorum needs gets only one per
    // append_spacing. If a faster peer stalls, a notice brings this round to the spare one.
    const bool recent = now - peer.timed_round_started < options_.append_spacing;
    if (recent && earlier_rounds_confirmed && peer.TakesEntries() && is_spare(id, peer)) {
      if (!peer.commit_notice_due) peer.commit_notice_due = now + options_.append_spacing;
      continue;
    }
    SendHeartbeat(id, peer);
    if (peer.round < peer.timed_round) continue;
    peer.timed_round = round.number;
    peer.timed_round_started = now;
  }
  ConfirmRounds(now);  // a sole voter confirms at once
}

// The highest round that a quorum has acknowledged. `but_for` counts as having acknowledged them
// all.
std::uint64_t Raft::AcknowledgedRound(NodeId but_for) const {
  const Leader* leader = AsLeader();
  return QuorumValue(configuration().voters, [&](NodeId id) {
    if (IsSelf(id) || id == but_for) return leader->rounds.last_number;
    const auto peer = leader->peers.find(id);
    return peer == leader->peers.end() ? 0 : peer->second.round;
  });
}

void Raft::ConfirmRounds(Time now) {
  Leader* leader = AsLeader();
  for (const Round& round : leader->rounds.Confirm(AcknowledgedRound(kNoNode))) {
    for (const WaitingRead& read : round.reads) AnswerRead(read, ReadFailure::kNone);
    if (round.own_term) round_trip_.Note(round.started, now);  // else the clock may have jumped
    NoteConfirmed(round);
    ExtendLease(now, round);
  }
  QUORATE_INJECTED_BUG(kAnchorShortQuorum) {
    if (leader->peers.empty()) return;
    const std::uint64_t acknowledged = AcknowledgedRound(leader->peers.begin()->first);
    for (const Round& round : leader->rounds.in_flight) {
      if (round.number <= acknowledged) NoteConfirmed(round);
    }
  }
}

// Anchors for the peers and for this node. Not unless the entry at the round's commit index is of
// the leader's own term: an older leader may have committed more than this one knows of.
void Raft::NoteConfirmed(const Round& round) {
  bool own_term = round.own_term;
  QUORATE_INJECTED_BUG(kAnchorAnyTerm) own_term = true;
  QUORATE_SITUATION_IF("round-without-anchor", !own_term && configuration().established);
  if (!own_term) return;
  Adopt(Anchor{round.commit, round.started, clock_id_});
  for (const auto& [id, clock] : round.clocks) {
    const auto found = AsLeader()->peers.find(id);
    if (found == AsLeader()->peers.end()) continue;
    if (ConfirmedBy(id)) continue;  // its replies yield newer anchors
    Progress& peer = found->second;
    ClockReading reading = clock;
    QUORATE_INJECTED_BUG(kAnchorLateClocks) reading = peer.clock.value_or(clock);
    peer.anchor = Anchor{round.commit, reading.at, reading.clock_id};
  }
}

void Raft::AnswerRead(const WaitingRead& read, ReadFailure failure, bool lease) {
  if (read.from == kNoNode) {
    ready_.reads.push_back({read.id, failure, read.index, false, lease});
  } else {
    Send(read.from, ReadIndexReply{read.id, failure == ReadFailure::kNone, read.index, lease});
  }
}

void Raft::FailReads(ReadFailure failure) {
  if (Leader* leader = AsLeader()) {
    for (const WaitingRead& read : leader->rounds.waiting) AnswerRead(read, failure);
    for (const Round& round : leader->rounds.in_flight) {
      QUORATE_SITUATION_IF("read-at-deposed-leader", !round.reads.empty());
      for (const WaitingRead& read : round.reads) AnswerRead(read, failure);
    }
    leader->rounds.waiting.clear();
    leader->rounds.in_flight.clear();
  }
  for (const std::uint64_t id : forwarded_.TakeAll()) {
    ready_.reads.push_back({id, ReadFailure::kLeaderChanged, 0, true});
  }
}

}  // namespace quorate::raft
