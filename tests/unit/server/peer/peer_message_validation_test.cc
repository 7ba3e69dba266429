// Peers that lie in every field of every message. No message that passes validation may abort the
// core.
#include <gtest/gtest.h>

#include <random>
#include <variant>

#include "raft/raft.h"
#include "src/node/snapshot/snapshot_conflict.h"
#include "src/server/peer/message_validation.h"
#include "src/server/peer/peer_codec.h"

namespace quorate::server::peer_message_validation_test {
namespace {

using std::chrono::milliseconds;

constexpr raft::Index kLarge = ~raft::Index{0} - 3;

raft::InitialState ThreeMembers() {
  raft::InitialState initial;
  raft::Configuration& base = initial.base_configuration;
  base = raft::Configuration::Bootstrap({{1, {1, 1}, "a"}, {2, {2, 1}, "b"}, {3, {3, 1}, "c"}});
  base.incarnation = 1;
  base.established = true;
  initial.hard_state.term = 1;
  return initial;
}

class Liar {
 public:
  // Half of them only lie when they are asked: else the node would never lead.
  explicit Liar(std::uint64_t seed) : random_(seed), answers_(seed % 2 == 0) {}

  // Most numbers are near what is true, some are as large as can be.
  std::uint64_t Number(std::uint64_t truth) {
    const std::uint64_t kind = random_() % 16;
    if (kind == 0) return kLarge + random_() % 4;
    if (kind == 1) return 0;
    return truth + random_() % 5 - std::min<std::uint64_t>(truth, random_() % 4);
  }
  bool Coin() { return random_() % 2 == 0; }

  raft::Message Say(const raft::Raft& core) {
    raft::Message message;
    message.from = Coin() ? 1 : 3;
    message.from_uuid = {message.from, random_() % 16 == 0 ? 2U : 1U};
    message.to = 2;
    message.term = answers_ || Coin() ? core.term() : Number(core.term());
    message.body = Body(core);
    return message;
  }

 private:
  raft::Position Place(const raft::Raft& core) {
    const raft::Index index = Number(Coin() ? core.log().last() : core.commit());
    const auto term = core.log().TermAt(index);
    return {index, term && random_() % 8 != 0 ? *term : Number(core.term())};
  }
  std::vector<raft::NodeId> Ids() {
    std::vector<raft::NodeId> ids(random_() % 4);
    for (raft::NodeId& id : ids) id = random_() % 5;
    return ids;
  }
  // The one in force, with a field or two changed.
  raft::Configuration Members(const raft::Raft& core) {
    raft::Configuration lie = core.configuration();
    const auto seldom = [this] { return random_() % 8 == 0; };
    if (seldom()) lie.voters.incoming = Ids();
    if (seldom()) lie.voters.outgoing = Ids();
    if (seldom()) lie.learners = Ids();
    if (seldom()) lie.members.push_back({random_() % 6, {random_() % 5, 1}, "d"});
    if (seldom() && !lie.members.empty()) lie.members.pop_back();
    if (seldom() && !lie.members.empty()) lie.members[random_() % lie.members.size()].uuid = {};
    if (seldom()) lie.retired.push_back({random_() % 4, 1});
    if (seldom()) lie.incarnation = Number(lie.incarnation);
    if (seldom()) lie.cluster_id = Number(lie.cluster_id);
    if (seldom()) lie.feature_version = static_cast<std::uint32_t>(Number(lie.feature_version));
    if (seldom()) lie.established = Coin();
    if (seldom()) lie.frozen = Coin();
    return lie;
  }
  std::vector<raft::Entry> Entries(const raft::Raft& core, raft::Position after) {
    std::vector<raft::Entry> entries;
    for (std::uint64_t count = random_() % 4; count > 0; --count) {
      after = {after.index + 1, after.term + (random_() % 8 == 0 ? 1 : 0)};
      entries.push_back({after.term, after.index, raft::EntryKind::kCommand, Bytes::Copy("x")});
      if (random_() % 8 != 0) continue;
      entries.back().kind = raft::EntryKind::kConfiguration;
      entries.back().data = Bytes::Copy(Members(core).Encode());
    }
    return entries;
  }
  raft::MessageBody Body(const raft::Raft& core) {
    const raft::ClockReading clock{raft::Time(random_() % 1000), random_() % 2};
    const raft::Position place = Place(core);
    const std::uint64_t round = Number(5);
    const raft::Anchor anchor{Number(core.commit()), raft::Time(random_() % 1000), random_() % 2};
    static constexpr int kAnswers[] = {1, 4, 6, 8, 9};
    switch (answers_ ? kAnswers[random_() % std::size(kAnswers)] : random_() % 10) {
      case 0:
        return raft::VoteRequest{Coin(), Number(core.term()), place, Coin(), random_() % 2};
      case 1:
        return raft::VoteReply{Coin(), Number(core.term()), Coin(), 7};
      case 2:
      case 3:
        return raft::Append{.previous = place,
                            .commit = Number(core.commit()),
                            .round = round,
                            .anchor = anchor,
                            .entries = Entries(core, place),
                            .begins_history = Coin()};
      case 4: {
        raft::AppendReply reply;
        reply.accepted = Coin();
        reply.verified = Number(core.log().last());
        reply.durable = Number(reply.verified);
        reply.rejected = Number(core.log().last());
        reply.hint = place;
        reply.round = round;
        reply.clock = clock;
        reply.full = Coin();
        reply.state_needed_from = Coin() ? 0 : Number(3);
        return reply;
      }
      case 5:
        return raft::Heartbeat{Number(core.commit()), round, anchor};
      case 6:
        return raft::HeartbeatReply{round, clock, Coin(), Coin() ? 0 : Number(3),
                                    milliseconds(500)};
      case 7:
        return raft::SnapshotOffer{random_(), place};
      case 8:
        return raft::ReadIndexReply{random_() % 5, Coin(), Number(core.commit())};
      default:
        if (random_() % 8 == 0) return raft::TimeoutNow{};
        return raft::ReadIndexRequest{random_() % 5};
    }
  }

  std::mt19937_64 random_;
  const bool answers_;
};

// As it comes from the network; nothing: the codec refuses it.
std::optional<raft::Message> Sent(const raft::Message& message) {
  std::string bytes;
  PeerCodec().Encode(message, bytes);
  wire::Frame frame;
  std::size_t needed = 0;
  EXPECT_EQ(wire::ParseFrame(bytes, wire::kMaxPeerFrameBytes, frame, needed),
            wire::FrameStatus::kComplete);
  auto decoded = PeerCodec().Decode(frame);
  if (!decoded) return decoded;
  decoded->from = message.from;
  decoded->from_uuid = message.from_uuid;
  decoded->to = message.to;
  return decoded;
}

struct Lives {
  int refused = 0;    // lies
  int led = 0;        // steps
  int committed = 0;  // lives in which anything was
  int installed = 0;  // snapshots
};

// `checked`: as the server does it.
Lives LiveAmongLiars(bool checked) {
  Lives lives;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    Liar liar(seed);
    raft::Time now = std::chrono::hours(1);
    raft::Raft core({}, {2, {2, 1}, 7}, ThreeMembers(), now, seed);
    std::optional<raft::Position> installing;
    for (int step = 0; step < 1000; ++step) {
      now += milliseconds(liar.Number(20) % 100);
      if (now >= core.NextDeadline()) core.Tick(now);
      if (const auto message = Sent(liar.Say(core))) {
        const bool good = !checked || ValidatePeerMessage(core, *message).has_value();
        lives.refused += good ? 0 : 1;
        if (good) core.Step(now, *message);
      }
      if (core.role() == raft::Role::kLeader) {
        ++lives.led;
        const Bytes command = Bytes::Copy("own");
        static_cast<void>(core.Propose(now, {&command, 1}));
        // An operator, who believes what the node says of its members.
        const raft::MemberChange promote{raft::MemberChange::Kind::kPromote, liar.Number(2) % 6};
        if (step % 50 == 0) static_cast<void>(core.ChangeMembers(now, {&promote, 1}, false));
      }
      const raft::Ready ready = core.TakeReady(now);
      if (ready.append) core.OnDurable(now, ready.append->token);
      // As Replica does it: nothing is applied while a snapshot is opened, but more is committed.
      if (installing && liar.Coin()) {
        if (checked && ConflictsWithLog(core, *installing))
          break;  // the node begins anew without it
        core.OnSnapshotInstalled(now, {*installing, ThreeMembers().base_configuration});
        installing.reset();
        ++lives.installed;
      } else if (ready.offered && !installing && core.WantsInstalled(ready.offered->position)) {
        installing = ready.offered->position;
      }
      if (!installing && ready.apply_to > core.applied()) core.OnApplied(ready.apply_to);
    }
    lives.committed += core.commit() > 0 ? 1 : 0;
  }
  return lives;
}

TEST(LyingPeer, NeverEndsTheNode) {
  const Lives lives = LiveAmongLiars(/*checked=*/true);
  // Else the lies are too wild to get anywhere.
  EXPECT_GT(lives.refused, 1000);
  EXPECT_GT(lives.led, 1000);
  EXPECT_GT(lives.committed, 100);
  EXPECT_GT(lives.installed, 100);
}

TEST(LyingPeer, VotersAreMembersAndCountOnce) {
  const raft::Raft core({}, {2, {2, 1}, 7}, ThreeMembers(), std::chrono::hours(1), 1);
  const auto is_taken = [&core](std::vector<raft::NodeId> voters) {
    raft::Configuration told = core.configuration();
    told.voters.incoming = std::move(voters);
    raft::Append append;
    append.entries = {{1, 1, raft::EntryKind::kConfiguration, Bytes::Copy(told.Encode())}};
    raft::Message message;
    message.term = 1;
    message.body = append;
    return Sent(message).has_value();
  };
  EXPECT_TRUE(is_taken({1, 3}));
  EXPECT_FALSE(is_taken({}));
  EXPECT_FALSE(is_taken({1, 1, 3}));
  EXPECT_FALSE(is_taken({1, 2, 4}));
}

TEST(LyingPeer, WouldEndItUnchecked) {
  EXPECT_DEATH(LiveAmongLiars(/*checked=*/false), "invariant broken");
}

}  // namespace
}  // namespace quorate::server::peer_message_validation_test
