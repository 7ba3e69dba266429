// The rules of polls, one by one: a real core receives hand-written answers. Each scenario would be
// a stale read, so it must be confirmed only with the injected bug for its rule.
#include "raft/polls.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "raft/injected_bugs.h"
#include "random_schedule.h"

namespace quorate::golden {
namespace {

using raft::InjectedBug;
using raft::Position;

constexpr Position kKnown{2, 2};  // committed at the asker
constexpr Position kAhead{3, 2};

raft::Configuration WithVoters(raft::VoterSet voters) {
  raft::Configuration configuration;
  for (NodeId id = 1; id <= 7; ++id) {
    configuration.members.push_back({id, UuidOf(id, 1), "node" + std::to_string(id)});
    if (!voters.Contains(id)) configuration.learners.push_back(id);
  }
  configuration.voters = std::move(voters);
  configuration.incarnation = 1;
  configuration.established = true;
  return configuration;
}

// Node 2, which follows node 1 in term 2 and has committed kKnown.
class PollingNode {
 public:
  explicit PollingNode(raft::VoterSet voters = {{1, 2, 3, 4, 5}, {}})
      : core_({.polling = raft::Polling::kAlways}, {2, UuidOf(2, 1), 77},
              Initial(std::move(voters)), now_, 1) {}

  void Follow(std::vector<raft::Entry> entries = {}) {
    Receive(1, 2, raft::Append{kKnown, kKnown.index, 0, std::nullopt, std::move(entries)});
  }

  void Read() {
    now_ += milliseconds(1);
    core_.RequestRead(now_, 9);
    Pump();
  }

  raft::PollReply Reply(Position last, std::optional<Index> commit = std::nullopt) const {
    return {poll_.id, poll_.sent, last, commit};
  }

  void Receive(NodeId from, raft::Term term, raft::MessageBody body, std::uint64_t directory = 1) {
    core_.Step(now_, {from, 2, UuidOf(from, directory), term, std::move(body)});
    Pump();
  }

  raft::Raft& core() { return core_; }
  bool confirmed() const { return confirmed_; }
  const std::vector<NodeId>& polled() const { return polled_; }
  int replies() const { return replies_; }

 private:
  static raft::InitialState Initial(raft::VoterSet voters) {
    raft::InitialState initial;
    initial.hard_state.term = kKnown.term;
    initial.log = {kKnown, {}, kKnown.index};
    initial.base_configuration = WithVoters(std::move(voters));
    initial.applied = kKnown.index;
    return initial;
  }

  void Pump() {
    const raft::Ready ready = core_.TakeReady(now_);
    for (const raft::Message& message : ready.messages) {
      replies_ += std::holds_alternative<raft::PollReply>(message.body) ? 1 : 0;
      if (const auto* poll = std::get_if<raft::Poll>(&message.body)) {
        poll_ = *poll;
        polled_.push_back(message.to);
      }
    }
    for (const raft::ReadResult& read : ready.reads) {
      confirmed_ = read.failure == raft::ReadFailure::kNone;
    }
  }

  Time now_ = seconds(10);
  raft::Raft core_;
  raft::Poll poll_;  // the latest
  std::vector<NodeId> polled_;
  int replies_ = 0;
  bool confirmed_ = false;
};

template <class Scenario>
void ExpectOnlyWith(InjectedBug bug, const raft::VoterSet& voters, const Scenario& scenario) {
  for (const InjectedBug active : {InjectedBug::kNone, bug}) {
    const raft::ScopedInjectedBug injected(active);
    PollingNode node(voters);
    node.Follow();
    scenario(node);
    EXPECT_EQ(node.confirmed(), active == bug);
  }
}

TEST(Polls, AnswersToAnEarlierPollDoNotCount) {
  ExpectOnlyWith(InjectedBug::kPollInFlight, {{1, 2, 3}, {}}, [](PollingNode& node) {
    const raft::PollReply earlier = node.Reply(kKnown);
    node.Read();
    node.Receive(3, 2, earlier);
  });
}

TEST(Polls, AnswersToAnotherProcessDoNotCount) {
  ExpectOnlyWith(InjectedBug::kPollOtherProcess, {{1, 2, 3}, {}}, [](PollingNode& node) {
    node.Read();
    raft::PollReply reply = node.Reply(kKnown);
    ++reply.sent.clock_id;
    node.Receive(3, 2, reply);
  });
}

TEST(Polls, AnotherDirectoryDoesNotCount) {
  ExpectOnlyWith(InjectedBug::kPollAnyDirectory, {{1, 2, 3}, {}}, [](PollingNode& node) {
    node.Read();
    node.Receive(3, 2, node.Reply({}), /*directory=*/2);
  });
}

TEST(Polls, ALearnerDoesNotCount) {
  ExpectOnlyWith(InjectedBug::kPollLearnerCounts, {{1, 3, 4}, {}}, [](PollingNode& node) {
    node.Read();
    node.Receive(3, 2, node.Reply(kKnown));
    node.Receive(5, 2, node.Reply(kKnown));
  });
}

TEST(Polls, ALeaderThatIsAheadCoversNoVoter) {
  ExpectOnlyWith(InjectedBug::kPollAnyCommit, {{1, 2, 3}, {}}, [](PollingNode& node) {
    node.Read();
    node.Receive(1, 2, node.Reply(kAhead, kAhead.index));
  });
}

TEST(Polls, ALeaderCoversNoVoterOfALaterTerm) {
  ExpectOnlyWith(InjectedBug::kPollAnyTerm, {{1, 2, 3, 4, 5}, {}}, [](PollingNode& node) {
    node.Read();
    node.Receive(1, 2, node.Reply(kKnown, kKnown.index));
    node.Receive(3, 3, node.Reply({3, 3}));
    EXPECT_EQ(node.core().term(), 2U);
  });
}

TEST(Polls, AJointConfigurationNeedsBothMajorities) {
  ExpectOnlyWith(InjectedBug::kPollOutgoingOnly, {{1, 4, 5}, {1, 2, 3}}, [](PollingNode& node) {
    node.Read();
    node.Receive(3, 2, node.Reply(kKnown));
  });
}

TEST(Polls, TheVotersAreThoseAtTheCommitIndex) {
  ExpectOnlyWith(InjectedBug::kPollNewestVoters, {{1, 3, 4, 5, 6}, {}}, [](PollingNode& node) {
    const auto entry = [](Index index, raft::VoterSet voters) {
      return raft::Entry{2, index, raft::EntryKind::kConfiguration,
                         Bytes::Copy(WithVoters(std::move(voters)).Encode())};
    };
    node.Follow({entry(3, {{1, 3, 4}, {1, 3, 4, 5, 6}}), entry(4, {{1, 3, 4}, {}})});
    node.Read();
    node.Receive(3, 2, node.Reply(kKnown));
    node.Receive(4, 2, node.Reply(kKnown));
  });
}

TEST(Polls, ADuplicateCountsOnceAndALongTailOfAnOlderTermCounts) {
  PollingNode node;
  node.Follow();
  node.Read();
  node.Receive(3, 2, node.Reply(kKnown));
  node.Receive(3, 2, node.Reply(kKnown));
  EXPECT_FALSE(node.confirmed());
  node.Receive(4, 1, node.Reply({100, 1}));
  EXPECT_TRUE(node.confirmed());
}

TEST(Polls, AClockJumpVoidsOpenPolls) {
  PollingNode node({{1, 2, 3}, {}});
  node.Follow();
  const raft::PollReply before = node.Reply(kKnown);
  node.core().OnClockJump();
  node.Receive(3, 2, before);
  EXPECT_FALSE(node.core().anchor());
  node.Receive(3, 2, node.Reply(kKnown));
  EXPECT_TRUE(node.core().anchor());
}

TEST(Polls, AVoterAnswersOnlyItsIncarnationAndOnlyWhenItFollowsALeader) {
  PollingNode node;
  node.Receive(3, 2, raft::Poll{1, {}, /*incarnation=*/1});
  node.Follow();
  node.Receive(3, 2, raft::Poll{2, {}, /*incarnation=*/5});
  EXPECT_EQ(node.replies(), 0);
  node.Receive(3, 1, raft::Poll{3, {}, 1});
  node.Receive(3, 9, raft::Poll{4, {}, 1});
  EXPECT_EQ(node.replies(), 2);
  EXPECT_EQ(node.core().term(), 2U);
}

TEST(Polls, ARestartedVoterAnswersOnlyAfterItHasCaughtUp) {
  PollingNode node;
  const raft::Poll poll{1, {}, 1};
  node.Receive(1, 2, raft::Append{kKnown, kAhead.index, 0, std::nullopt, {}});
  node.Receive(3, 2, poll);
  EXPECT_EQ(node.replies(), 0);
  node.Follow({{kAhead.term, kAhead.index, raft::EntryKind::kNoop, {}}});
  node.Receive(3, 2, poll);
  EXPECT_EQ(node.replies(), 1);
}

TEST(Polls, TheOldestIsDroppedWhenTooManyAreOpen) {
  const raft::Configuration configuration = WithVoters({{1}, {}});
  const raft::PollAnswer answer{1, UuidOf(1, 1), 2, kKnown, std::nullopt};
  raft::Polls polls;
  for (std::size_t i = 0; i <= raft::Polls::kMaxOpen; ++i) polls.Start(Time(0), seconds(1));
  polls.Record(1, answer);
  EXPECT_FALSE(polls.Confirm(kKnown, configuration));
  polls.Record(2, answer);
  EXPECT_TRUE(polls.Confirm(kKnown, configuration));
}

// The schedule of node `self` after one answer of each voter. Node 1 leads.
raft::PollSchedule ScheduleWith(NodeId self, const std::vector<int>& round_trips_ms) {
  raft::PollSchedule schedule({});
  raft::VoterSet voters;
  for (const int round_trip : round_trips_ms) {
    voters.incoming.push_back(voters.incoming.size() + 1);
    schedule.NoteAnswer(voters.incoming.back(), Time(0), milliseconds(round_trip));
  }
  schedule.Assess(voters, self, 1);
  schedule.NoteSent(Time(0));
  return schedule;
}

TEST(PollSchedule, PollsOnlyWhereThatIsFaster) {
  EXPECT_FALSE(ScheduleWith(2, {1, 0, 1, 1, 1}).useful());
  EXPECT_FALSE(ScheduleWith(2, {1, 0, 1, 90, 90}).useful());
  EXPECT_FALSE(ScheduleWith(2, {65, 0, 140}).useful());
  EXPECT_TRUE(ScheduleWith(2, {140, 0, 80}).useful());
  EXPECT_TRUE(ScheduleWith(2, {65, 0, 70, 70, 70}).useful());
  EXPECT_TRUE(ScheduleWith(4, {65, 70, 70}).useful());
}

TEST(PollSchedule, IdleTrafficIsBounded) {
  const raft::Options options;
  raft::PollSchedule near = ScheduleWith(2, {1, 0, 1});
  near.NoteRead();
  EXPECT_EQ(near.Due(), options.election);
  raft::PollSchedule far = ScheduleWith(2, std::vector<int>(27, 50));
  EXPECT_EQ(far.Due(), 3 * options.heartbeat);
  far.NoteRead();
  EXPECT_EQ(far.Due(), options.round_spacing);
}

TEST(Polls, RandomSchedulesWithMembershipChangesStayLinearizable) {
  for (std::uint64_t seed = 1; seed <= 24; ++seed) {
    try {
      RandomSchedule schedule(seed, /*size=*/2 + seed % 3, /*newcomers=*/2, raft::Polling::kAlways);
      for (int step = 0; step < 3000; ++step) schedule.Step();
      schedule.Converge();
    } catch (const BrokenInvariant& broken) {
      FAIL() << "seed " << seed << ": " << broken.what;
    }
  }
}

}  // namespace
}  // namespace quorate::golden
