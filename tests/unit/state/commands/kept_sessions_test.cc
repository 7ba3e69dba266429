// A write that keeps a key's lease also keeps its attachment to a session.
#include <array>

#include "tests/unit/state/range_command_test.h"

namespace quorate::storage::range_commands::kept_sessions_test {
namespace {

constexpr const char* kAttachedRows = "session/attached/";

// Each form of such a write, for a key whose value is "1".
std::array<wire::Command, 9> KeepingWrites(const std::string& key) {
  const wire::Command put = Do({PutOp(key)});
  std::array<wire::Command, 9> writes{
      IncrementCommand(key, 1), AppendCommand(key, "0"), {}, {}, {}, put, put, put, put};
  *writes[2].mutable_transaction()->add_then()->mutable_increment() = writes[0].increment();
  *writes[3].mutable_transaction()->add_then()->mutable_append() = writes[1].append();
  wire::CompareAndSet& set = *writes[4].mutable_compare_and_set();
  set.set_key(key);
  set.set_expected_value("1");
  set.set_keep_ttl(true);
  const auto put_of = [&writes](std::size_t number) {
    return writes.at(number).mutable_range_transaction()->mutable_then(0)->mutable_put();
  };
  put_of(5)->set_update(wire::RangePut::INCREMENT);
  put_of(6)->set_update(wire::RangePut::APPEND);
  put_of(7)->set_keep_expiry(true);
  put_of(8)->set_keep_lease(true);
  return writes;
}

wire::Command CloseCommand(std::uint64_t session) {
  wire::Command command;
  command.mutable_close_session()->set_id(session);
  return command;
}

class KeptSessionsTest : public RangeCommandTest {
 protected:
  void SetUp() override {
    RangeCommandTest::SetUp();
    SetFeatureVersion(feature::kKeptSessions);
  }

  std::uint64_t OpenWith(const Names& keys, const std::string& user = "") {
    const std::uint64_t session = Must(By(user, OpenCommand(wire::kMaxSessionTtlUs)));
    Operations puts;
    for (const std::string& key : keys) {
      puts.emplace_back(PutOp(key, "1")).mutable_put()->set_attach(true);
    }
    Must(By(user, InSession(session, 1, Do(puts))));
    return session;
  }
};

TEST_F(KeptSessionsTest, TheKeyEndsWithItsOwnSessionWhoeverUpdatesIt) {
  const std::uint64_t other = OpenWith({});
  std::uint64_t seq = 1;
  for (const wire::Command& write : KeepingWrites("k")) {
    const std::uint64_t session = OpenWith({"k"});
    const raft::Index index = Must(InSession(other, ++seq, write));
    Restart();
    EXPECT_EQ(HeadOf("k").mod_index, index);
    EXPECT_EQ(HeadOf("k").owner, session) << "seq " << seq;
    Must(CloseCommand(session));
    EXPECT_EQ(AllKeys(), Names()) << "seq " << seq;
    EXPECT_EQ(CountRows(kAttachedRows), 0);
  }
}

TEST_F(KeptSessionsTest, ThePreviousVersionDetachesTheKey) {
  Open("previous");
  SetFeatureVersion(feature::kKeptSessions - 1);
  for (const wire::Command& write : KeepingWrites("k")) {
    OpenWith({"k"});
    Must(write);
    EXPECT_EQ(HeadOf("k").owner, 0);
    EXPECT_EQ(CountRows(kAttachedRows), 0);
  }
}

TEST_F(KeptSessionsTest, APutDetachesTheKeyAndAttachMovesIt) {
  OpenWith({"put", "moved"});
  Must(Do({PutOp("put", "1"), KeepingWrites("put")[5].range_transaction().then(0)}));
  EXPECT_EQ(HeadOf("put").owner, 0);
  const std::uint64_t second = OpenWith({});
  wire::Command set = KeepingWrites("moved")[4];
  set.mutable_compare_and_set()->set_attach(true);
  Must(InSession(second, 2, set));
  EXPECT_EQ(HeadOf("moved").owner, second);
  EXPECT_EQ(CountRows(kAttachedRows), 1);
}

TEST_F(KeptSessionsTest, AnUpdateDoesNotSaveAKeyOfAnEndingSession) {
  Names keys{"last"};
  for (std::size_t i = 0; i < kMaxStepKeys; ++i) keys.push_back(std::to_string(i));
  const std::uint64_t session = OpenWith(keys);
  Must(CloseCommand(session));
  ASSERT_EQ(AllKeys(), Names{"last"});
  Must(IncrementCommand("last", 1));
  wire::Command end;
  end.mutable_end_sessions()->add_id(session);
  Must(end);
  EXPECT_EQ(AllKeys(), Names());
  EXPECT_EQ(CountRows(kAttachedRows), 0);
}

TEST_F(KeptSessionsTest, AnotherUserNeedsOnlyThePermissionForTheKey) {
  Must(AccessOnCommand());
  const std::uint64_t session = OpenWith({"a"}, "a");
  EXPECT_EQ(OutcomeOf(By("b", AppendCommand("a", "0"))), Outcome::kDenied);
  Must(By("blind", AppendCommand("a", "0")));
  EXPECT_EQ(HeadOf("a").owner, session);
}

}  // namespace
}  // namespace quorate::storage::range_commands::kept_sessions_test
