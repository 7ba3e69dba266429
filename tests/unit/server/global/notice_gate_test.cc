#include "src/server/global/notice_gate.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "client/proto/wire.pb.h"

namespace quorate::server::notice_gate_test {
namespace {

using namespace std::chrono_literals;
using Tickets = std::vector<NoticeGate::Ticket>;

wire::Command Puts(const std::vector<std::string>& keys, std::uint64_t ordered_session = 0) {
  wire::Command command;
  for (const std::string& key : keys) {
    command.mutable_transaction()->add_then()->mutable_put()->set_key(key);
  }
  command.mutable_session()->set_id(ordered_session);
  command.mutable_session()->set_ordered(ordered_session != 0);
  return command;
}

wire::Command Attaching(const std::string& key) {
  wire::Command command = Puts({key});
  command.mutable_transaction()->mutable_then(0)->mutable_put()->set_attach(true);
  return command;
}

wire::Command Closing(std::uint64_t session) {
  wire::Command command;
  command.mutable_close_session()->set_id(session);
  return command;
}

class NoticeGateTest : public testing::Test {
 protected:
  bool Hold(NoticeGate::Ticket ticket, const wire::Command& command,
            const NoticeGate::Sender& sender = {.connection = 1}) {
    return gate_.Hold({ticket, sender, {}}, command, global_);
  }
  // Each notice gets the index 1,000 above its ticket.
  Tickets AnnounceAll(raft::Time now) {
    Tickets tickets;
    while (const auto ticket = gate_.NextToAnnounce()) {
      gate_.OnAnnounced(*ticket, 1'000 + *ticket, 250ms, now);
      tickets.push_back(*ticket);
    }
    return tickets;
  }
  Tickets Released(raft::Time now) {
    Tickets tickets;
    while (const auto write = gate_.NextToRelease(now)) tickets.push_back(write->ticket);
    return tickets;
  }

  const KeySet global_{{{"g/", "g0"}}, true};
  NoticeGate gate_;
};

TEST_F(NoticeGateTest, WritesWaitTogetherAndLongerThanTheClockError) {
  EXPECT_TRUE(Hold(1, Puts({"g/a"})));
  EXPECT_TRUE(Hold(2, Puts({"g/a"})));
  EXPECT_FALSE(Hold(3, Puts({"other"})));
  EXPECT_EQ(AnnounceAll(1s), (Tickets{1, 2}));
  EXPECT_EQ(Released(1s + 250'251us), Tickets());
  EXPECT_EQ(Released(gate_.NextDeadline()), (Tickets{1, 2}));
  gate_.End(1, true);
  gate_.End(2, true);
  EXPECT_FALSE(gate_.HasWrites());
  EXPECT_EQ(gate_.NextDeadline(), raft::Time::max());
}

TEST_F(NoticeGateTest, OnlyWritesWhoseOrderMattersFollow) {
  wire::Command range;
  range.mutable_delete_range()->set_first("n");  // contains "other" and "y"
  EXPECT_TRUE(Hold(1, Puts({"g/a", "mixed"}, 7)));
  EXPECT_FALSE(Hold(2, Puts({"other"}, 8)));
  EXPECT_FALSE(Hold(3, Puts({"mixed"}), {.connection = 2}));
  EXPECT_TRUE(Hold(4, Puts({"mixed"})));
  EXPECT_TRUE(Hold(5, Puts({"other"}, 7)));
  EXPECT_TRUE(Hold(6, range));
  EXPECT_TRUE(Hold(7, Puts({"y"})));
  EXPECT_EQ(AnnounceAll(0s), Tickets{1});
  EXPECT_EQ(Released(0s), Tickets());
  EXPECT_EQ(Released(1s), (Tickets{1, 4, 5, 6, 7}));
}

TEST_F(NoticeGateTest, AWriteFollowsAlthoughItsPrefixWasRemoved) {
  Hold(1, Puts({"g/a"}));
  EXPECT_TRUE(gate_.Hold({2, {.connection = 1}, {}}, Puts({"g/a"}), KeySet({}, true)));
  AnnounceAll(0s);
  EXPECT_EQ(Released(1s), (Tickets{1, 2}));
}

TEST_F(NoticeGateTest, APrefixCountsAsGlobalWhileItIsBeingAdded) {
  wire::Command add;
  add.mutable_change_global()->set_add("new/");
  Hold(1, add);
  EXPECT_TRUE(Hold(2, Puts({"new/a"}), {.connection = 2}));
  EXPECT_FALSE(Hold(3, Puts({"other"})));
  EXPECT_NE(gate_.KeysToAnnounce(global_).Find("new/a"), nullptr);
  EXPECT_EQ(AnnounceAll(0s), (Tickets{1, 2}));
  Released(1s);
  gate_.End(1, false);
  EXPECT_FALSE(Hold(4, Puts({"new/a"})));
}

TEST_F(NoticeGateTest, ASessionClosesAfterWritesOfKeysThatItMayOwn) {
  Hold(1, Puts({"g/a"}));
  wire::Command command;
  command.mutable_close_session()->set_id(7);
  EXPECT_FALSE(Hold(2, command, {.connection = 2}));
  EXPECT_TRUE(Hold(3, command));
  command.mutable_keep_session()->set_id(8);
  EXPECT_FALSE(Hold(4, command));
  command.mutable_keep_lease()->set_id(8);
  EXPECT_FALSE(Hold(5, command));
}

TEST_F(NoticeGateTest, AKnownSessionClosesOnlyAfterWritesOfItsOwnKeys) {
  gate_.OnCreated(0, Attaching("lock"), 7);
  gate_.OnCreated(0, Attaching("g/lock"), 8);
  Hold(1, Puts({"g/lock"}));
  EXPECT_FALSE(Hold(2, Closing(7)));
  EXPECT_TRUE(Hold(3, Closing(8)));
  EXPECT_FALSE(Hold(4, Puts({"other"})));
}

TEST_F(NoticeGateTest, EveryWayToAttachAKeyOrdersTheClosing) {
  std::vector<wire::Command> writes(5);
  const auto attach = [](auto* put) {
    put->set_key("owned");
    put->set_attach(true);
  };
  attach(writes[0].mutable_put());
  attach(writes[1].mutable_compare_and_set());
  attach(writes[2].mutable_transaction()->add_then()->mutable_put());
  attach(writes[3].mutable_transaction()->add_otherwise()->mutable_put());
  wire::RangeOperation& nested = *writes[4].mutable_range_transaction()->add_then();
  attach(nested.mutable_transaction()->add_otherwise()->mutable_put());
  for (wire::Command& write : writes) {
    gate_ = {};
    gate_.OnCreated(0, {}, 7);
    write.mutable_session()->set_id(7);
    EXPECT_TRUE(gate_.MustSee(write));
    EXPECT_FALSE(Hold(1, write, {.connection = 2}));
    Hold(2, Puts({"g/a", "owned"}));
    EXPECT_TRUE(Hold(3, Closing(7)));
  }
}

TEST_F(NoticeGateTest, ASessionBeyondTheLimitsMayOwnAnyKey) {
  constexpr std::uint64_t kLast = AttachedKeys::kMaxOwners + 1;
  for (std::uint64_t id = 1; id <= kLast; ++id) gate_.OnCreated(0, {}, id);
  gate_.OnCreated(0, Attaching(std::string(AttachedKeys::kMaxBytesPerOwner, 'k')), kLast + 1);
  Hold(1, Puts({"g/a"}));
  EXPECT_FALSE(Hold(2, Closing(kLast)));
  EXPECT_TRUE(Hold(3, Closing(1)));
  Hold(4, Puts({"g/a"}), {.connection = 2});
  EXPECT_TRUE(Hold(5, Closing(kLast + 1), {.connection = 2}));
}

TEST_F(NoticeGateTest, AChosenLeaseIsKnownOnlyIfItsGrantSucceeds) {
  wire::Command grant;
  grant.mutable_grant_lease()->set_id(5);
  wire::Command put;
  put.mutable_put()->set_key("g/leased");
  put.mutable_put()->set_lease(5);
  wire::Command revoke;
  revoke.mutable_revoke_lease()->set_id(5);
  for (const bool granted : {false, true}) {
    gate_ = {};
    Hold(1, grant);
    Hold(2, put);
    if (granted) gate_.OnCreated(1, grant, 5);
    EXPECT_TRUE(Hold(3, revoke));
    EXPECT_EQ(Hold(4, Puts({"other"})), !granted);
  }
}

TEST_F(NoticeGateTest, WritesPassIfTheyShareOnlyAConditionALeaseAndASession) {
  const auto guarded = [](const std::string& key, std::uint64_t seq) {
    wire::Command command;
    command.mutable_put()->set_key(key);
    command.mutable_put()->set_lease(5);
    command.mutable_session()->set_id(7);
    command.mutable_session()->set_seq(seq);
    command.mutable_session()->set_acked_below(1);
    command.mutable_session()->set_guard_key("lock");
    return command;
  };
  EXPECT_TRUE(Hold(1, guarded("g/a", 1)));
  EXPECT_FALSE(Hold(2, guarded("other", 2)));
  EXPECT_TRUE(Hold(3, Puts({"lock"})));
  EXPECT_TRUE(Hold(4, guarded("other", 3)));
}

TEST_F(NoticeGateTest, WritesFollowOnlyTheSettingsThatAffectThem) {
  wire::Command change;
  change.set_user("me");
  change.mutable_change_access()->add_users()->set_name("another");
  EXPECT_TRUE(Hold(1, change));
  EXPECT_FALSE(Hold(2, Puts({"other"})));
  change.mutable_change_access()->add_users()->set_name("me");
  Hold(3, change);
  EXPECT_TRUE(Hold(4, Puts({"other"})));
  change.mutable_change_history()->set_enable("");
  Hold(5, change, {.connection = 2});
  EXPECT_TRUE(Hold(6, Puts({"other"}), {.connection = 2}));
}

TEST_F(NoticeGateTest, ACompactionFollowsAReadOfThePast) {
  wire::Command compact;
  compact.mutable_compact_history()->set_index(9);
  wire::Command write;
  write.mutable_range_transaction()->add_then()->mutable_put()->set_key("g/a");
  Hold(1, write);
  EXPECT_FALSE(Hold(2, compact));
  write.mutable_range_transaction()->add_then()->mutable_read()->set_as_of(5);
  Hold(3, write);
  EXPECT_TRUE(Hold(4, compact));
}

TEST_F(NoticeGateTest, AWriteDoesNotWaitForLaterUnrelatedNotices) {
  Hold(1, Puts({"g/a", "busy"}));
  AnnounceAll(0s);
  Hold(2, Puts({"g/b"}));
  AnnounceAll(1s);
  EXPECT_TRUE(Hold(3, Puts({"busy"})));
  EXPECT_EQ(Released(1s), (Tickets{1, 3}));
  EXPECT_FALSE(Hold(4, Puts({"busy"})));
}

TEST_F(NoticeGateTest, ARangeFollowsTheLastOfManyWritesInIt) {
  for (NoticeGate::Ticket ticket = 10; ticket < 50; ++ticket) {
    Hold(ticket, Puts({"g/a", "x" + std::to_string(ticket)}));
  }
  wire::Command range;
  range.mutable_delete_range()->set_first("y");
  EXPECT_FALSE(Hold(50, range));
  range.mutable_delete_range()->set_first("x");
  EXPECT_TRUE(Hold(51, range));
  AnnounceAll(0s);
  EXPECT_EQ(Released(1s).back(), 51U);
}

TEST_F(NoticeGateTest, ARejectedNoticeFreesTheWritesBehindIt) {
  Hold(1, Puts({"g/a"}, 7));
  Hold(2, Puts({"other"}, 7));
  EXPECT_EQ(gate_.NextToAnnounce(), 1U);
  gate_.End(1, false);
  EXPECT_TRUE(Hold(3, Puts({"other"}))) << "its predecessor has not been released yet";
  EXPECT_EQ(Released(0s), (Tickets{2, 3}));
  EXPECT_TRUE(gate_.TakeAbandoned(0s).empty());
}

TEST_F(NoticeGateTest, EachUserHasALimitOfItsOwn) {
  const std::size_t limit = NoticeGate::kMaxNoticesPerUser;
  for (NoticeGate::Ticket ticket = 1; ticket <= limit + 1; ++ticket) {
    Hold(ticket, Puts({"g/a"}), {.connection = ticket, .user = "busy"});
  }
  EXPECT_EQ(AnnounceAll(0s).size(), limit);
  Hold(5'000, Puts({"g/a"}), {.connection = 5'000, .user = "quiet"});
  EXPECT_EQ(AnnounceAll(0s), Tickets{5'000});
  Released(1s);
  gate_.End(1, true);
  EXPECT_EQ(AnnounceAll(1s), Tickets{limit + 1});
}

TEST_F(NoticeGateTest, AnAbandonedNoticeIsClosedUntilThatSucceeds) {
  Hold(1, Puts({"g/a"}));
  AnnounceAll(0s);
  Released(1s);
  gate_.End(1, false);
  EXPECT_EQ(gate_.TakeAbandoned(1s), Tickets{1'001});
  gate_.OnClosed(false, 1s);
  EXPECT_TRUE(gate_.TakeAbandoned(1s).empty());
  EXPECT_EQ(gate_.TakeAbandoned(gate_.NextDeadline()), Tickets{1'001});
  gate_.OnClosed(true, 2s);
  EXPECT_EQ(gate_.NextDeadline(), raft::Time::max());
}

TEST_F(NoticeGateTest, ALongNoticeBecomesOneRangeForEachPrefix) {
  const KeySet global({{"g/", "g0"}, {"m/", "m0"}, {"z/", "z0"}}, true);
  std::vector<std::string> keys = {"other", "z/a"};
  for (int number = 10; number < 50; ++number) keys.push_back("g/" + std::to_string(number));
  wire::Command notice;
  ASSERT_TRUE(notice.ParseFromString(EncodeNotice(Puts(keys), global)));
  ASSERT_EQ(notice.update_notices().open_size(), 2);
  EXPECT_EQ(notice.update_notices().open(0).first(), "g/10");
  EXPECT_EQ(notice.update_notices().open(0).last(), std::string("g/49\0", 5));
}

}  // namespace
}  // namespace quorate::server::notice_gate_test
