// TTL expiry: when keys expire, and which writes set or clear a TTL.
#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <random>

#include "client/proto/limits.h"
#include "storage/state/commands/ttl_expiry.h"
#include "storage/state/stored_record.h"
#include "tests/unit/state/storage_command_test.h"

namespace quorate::storage::storage_ttl_expiry_test {
namespace {

constexpr std::uint64_t kSecond = 1'000'000;

wire::Command At(std::uint64_t stamp_us, wire::Command command) {
  command.set_stamp_us(stamp_us);
  return command;
}

wire::Command PutFor(std::uint64_t ttl_us, const std::string& key, const std::string& value = "v") {
  wire::Command command = PutCommand(key, value);
  command.mutable_put()->set_ttl_us(ttl_us);
  return command;
}

wire::Command TouchCommand(const std::string& key, std::uint64_t ttl_us) {
  wire::Command command;
  command.mutable_touch()->set_key(key);
  command.mutable_touch()->set_ttl_us(ttl_us);
  return command;
}

wire::Command ExpireAt(std::uint64_t stamp_us) {
  wire::Command command;
  command.mutable_expire();
  return At(stamp_us, command);
}

class TtlExpiryTest : public CommandTest {
 protected:
  void SetUp() override {
    CommandTest::SetUp();
    Upgrade(6);
  }
  // Records that every member supports `feature_version`.
  void Upgrade(std::uint32_t feature_version) {
    auto configuration = raft::Configuration::Bootstrap({{1, {}, "a:1"}});
    configuration.feature_version = feature_version;
    const std::vector<raft::Entry> entries = {{3, db_->applied().index + 1,
                                               raft::EntryKind::kConfiguration,
                                               Bytes::Copy(configuration.Encode())}};
    ASSERT_TRUE(db_->Apply(entries));
  }
  bool Due(std::uint64_t clock_us) { return db_->DueAt(clock_us, 10).keys; }
  std::optional<Record> Get(const std::string& key) {
    return (*db_->Get(key, StateMachine::Cost::kMayReadDisk))->record;
  }
  std::uint64_t Count() { return db_->View()->Scan("", "", 100'000, 1 << 30, true)->count; }
};

TEST_F(TtlExpiryTest, AKeyIsDeletedOnlyByAnExpireCommandAfterItsDeadline) {
  Apply(At(5 * kSecond, PutFor(10 * kSecond, "k")));
  EXPECT_EQ(Get("k")->deadline_us, 15 * kSecond);
  EXPECT_FALSE(Due(15 * kSecond - 1));
  Apply(ExpireAt(15 * kSecond - 1));
  EXPECT_EQ(Value("k"), "v");
  EXPECT_TRUE(Due(15 * kSecond));
  Apply(At(20 * kSecond, PutCommand("other", "v")));
  EXPECT_EQ(Value("k"), "v") << "seen until the log says that it is gone";
  Restart();
  EXPECT_TRUE(Due(20 * kSecond));
  EXPECT_TRUE(db_->sessions().deadlines);
  Apply(ExpireAt(15 * kSecond));  // the clock is already later, and does not go back
  EXPECT_EQ(Value("k"), "(none)");
  EXPECT_EQ(Value("other"), "v");
  EXPECT_FALSE(db_->sessions().deadlines);
  EXPECT_EQ(db_->sessions().expired_keys, 1U);
  EXPECT_FALSE(Due(~std::uint64_t{0} - 1));
}

TEST_F(TtlExpiryTest, EachKindOfWriteSetsKeepsOrClearsTheTtl) {
  Apply(PutCommand("clock", "v"));
  for (const char* key : {"put", "swap", "set", "counted", "appended", "touched", "deleted"}) {
    Apply(PutFor(10 * kSecond, key, "1"));
  }
  Apply(PutCommand("put", "stays"));
  wire::Command swap = PutCommand("swap", "stays");
  swap.mutable_put()->set_return_previous(true);
  Apply(swap);
  wire::Command set;
  set.mutable_compare_and_set()->set_key("set");
  set.mutable_compare_and_set()->set_expected_value("1");
  set.mutable_compare_and_set()->set_ttl_us(20 * kSecond);
  EXPECT_EQ(OutcomeOf(set), Outcome::kDone);
  Apply(IncrementCommand("counted", 1));
  Apply(AppendCommand("appended", "1"));
  Apply(DeleteCommand("deleted"));
  Apply(PutCommand("deleted", "again"));
  const raft::Index written = Get("touched")->mod_index;
  EXPECT_TRUE(Apply(TouchCommand("touched", 30 * kSecond)).found);
  EXPECT_EQ(Get("touched")->mod_index, written) << "its value has not changed";
  const Applied absent = Apply(TouchCommand("absent", kSecond));
  EXPECT_EQ(absent.outcome, Outcome::kNotFound);
  EXPECT_FALSE(absent.found);
  Apply(ExpireAt(10 * kSecond));
  for (const char* gone : {"counted", "appended"}) EXPECT_EQ(Value(gone), "(none)") << gone;
  for (const char* left : {"put", "swap"}) EXPECT_EQ(Value(left), "stays");
  EXPECT_EQ(Value("deleted"), "again");
  EXPECT_EQ(db_->sessions().expired_keys, 2U);
  Apply(TouchCommand("set", 0));
  Apply(ExpireAt(40 * kSecond));
  EXPECT_EQ(Value("set"), "");
  EXPECT_EQ(Value("touched"), "(none)");
}

// A leader of the first release accepts a TTL, and members of that release store the key without
// it.
TEST_F(TtlExpiryTest, TtlsAreIgnoredUntilAllMembersSupportThem) {
  Upgrade(5);
  Apply(PutFor(kSecond, "k"));
  EXPECT_EQ(Get("k")->deadline_us, 0U);
  Restart();
  Apply(PutFor(kSecond, "k"));
  EXPECT_EQ(Get("k")->deadline_us, 0U);
  EXPECT_FALSE(Due(10 * kSecond));
  Upgrade(6);
  Restart();
  Apply(PutFor(kSecond, "k"));
  EXPECT_EQ(Get("k")->deadline_us, kSecond);
}

TEST_F(TtlExpiryTest, ATransactionSetsTtlsAtomically) {
  Apply(PutFor(10 * kSecond, "stays"));
  wire::Command command;
  wire::Transaction& transaction = *command.mutable_transaction();
  *transaction.add_then()->mutable_put() = PutFor(10 * kSecond, "goes").put();
  *transaction.add_then()->mutable_touch() = TouchCommand("stays", 0).touch();
  *transaction.add_then()->mutable_touch() = TouchCommand("absent", 0).touch();
  const wire::WriteResult result = ResultOf(Apply(command));
  ASSERT_EQ(result.results_size(), 3);
  EXPECT_TRUE(result.results(1).found());
  EXPECT_FALSE(result.results(2).found());
  *transaction.add_then()->mutable_touch() = TouchCommand("goes", 0).touch();
  *transaction.add_then()->mutable_increment() = IncrementCommand("stays", 1).increment();
  EXPECT_EQ(OutcomeOf(command), Outcome::kNotANumber);
  Apply(ExpireAt(10 * kSecond));
  EXPECT_EQ(Value("stays"), "v");
  EXPECT_EQ(Value("goes"), "(none)");
}

TEST_F(TtlExpiryTest, ManyKeysExpireInStepsEarliestFirst) {
  std::vector<wire::Command> commands;
  for (std::uint64_t i = 0; i < 2 * wire::kMaxExpiredKeys; ++i) {
    const std::uint64_t ttl = (2 * wire::kMaxExpiredKeys - i) * 1'000;
    commands.push_back(PutFor(ttl, "key " + std::to_string(i)));
  }
  commands.push_back(PutFor(wire::kMaxKeyTtlUs, "last"));
  ApplyAll(commands);
  Apply(ExpireAt(100 * kSecond));
  EXPECT_EQ(Count(), wire::kMaxExpiredKeys + 1);
  EXPECT_EQ(Value("key 1000"), "(none)");
  EXPECT_EQ(Value("key 999"), "v");
  EXPECT_TRUE(Due(100 * kSecond));
  Apply(ExpireAt(100 * kSecond));
  EXPECT_EQ(Count(), 1U);
  EXPECT_FALSE(Due(100 * kSecond));
  EXPECT_TRUE(db_->sessions().deadlines);
}

TEST_F(TtlExpiryTest, AKeyExpiresWithItsSessionOrItsTtlWhicheverIsFirst) {
  const std::uint64_t id = Apply(OpenCommand(100 * kSecond)).index;
  std::uint64_t seq = 0;
  for (const std::uint64_t ttl : {10, 50}) {
    wire::Command command = PutFor(ttl * kSecond, "for " + std::to_string(ttl));
    command.mutable_put()->set_attach(true);
    command.mutable_session()->set_id(id);
    command.mutable_session()->set_seq(++seq);
    Apply(command);
  }
  EXPECT_TRUE(Apply(TouchCommand("for 50", 60 * kSecond)).found);
  Apply(ExpireAt(10 * kSecond));
  EXPECT_EQ(Value("for 10"), "(none)");
  wire::Command close;
  close.mutable_close_session()->set_id(id);
  Apply(close);
  EXPECT_EQ(Value("for 50"), "(none)");
  Apply(ExpireAt(60 * kSecond));
  EXPECT_FALSE(db_->sessions().deadlines);
}

TEST_F(TtlExpiryTest, ARestoreKeepsTheRemainingTtl) {
  Apply(At(100 * kSecond, PutFor(10 * kSecond, "k")));
  Apply(At(104 * kSecond, OpenCommand(5 * kSecond)));
  ASSERT_TRUE(db_->Flush());
  const raft::Position at = db_->applied();
  db_.reset();
  const auto configuration = raft::Configuration::Bootstrap({{1, {}, "a:1"}});
  ASSERT_TRUE(AdoptDatabase(root_ / "db", {}, {at, configuration}));
  Open();
  EXPECT_EQ(db_->sessions().open, 0U);
  EXPECT_EQ(db_->sessions().clock_us, 104 * kSecond) << "it goes on from where it was";
  EXPECT_FALSE(Due(110 * kSecond - 1));
  EXPECT_TRUE(Due(110 * kSecond));
}

// The record format must not change before every member can read the new one.
TEST(StoredDeadline, RecordsWithoutADeadlineKeepTheOldFormat) {
  EXPECT_EQ(RecordPrefix({.mod_index = 133, .owner = 7}).view(), "\x85\x01\x07");
  const RecordPrefix prefix({.mod_index = 133, .owner = 7, .deadline_us = 300});
  const auto record = DecodeRecord(std::string(prefix.view()) + "value");
  ASSERT_TRUE(record);
  EXPECT_EQ(record->mod_index, 133U);
  EXPECT_EQ(record->owner, 7U);
  EXPECT_EQ(record->deadline_us, 300U);
  EXPECT_EQ(record->value, "value");
  const std::string_view stored = prefix.view();
  for (std::size_t bytes = 0; bytes < stored.size(); ++bytes) {
    EXPECT_FALSE(DecodeRecord(stored.substr(0, bytes))) << bytes;
  }
}

// A reference implementation without an index: a map that is scanned each time.
class Reference {
 public:
  void Apply(const wire::Command& command) {
    clock_us_ = std::max<std::uint64_t>(clock_us_, command.stamp_us());
    if (command.has_put()) {
      Put(command.put().key(), command.put().value(), command.put().ttl_us());
    } else if (command.has_delete_()) {
      held_.erase(command.delete_().key());
    } else if (command.has_append()) {
      held_[command.append().key()].value += command.append().value();
    } else if (command.has_touch()) {
      const auto it = held_.find(command.touch().key());
      if (it != held_.end()) Put(it->first, it->second.value, command.touch().ttl_us());
    } else {
      std::erase_if(held_, [this](const auto& one) {
        return one.second.deadline_us != 0 && one.second.deadline_us <= clock_us_;
      });
    }
  }
  struct Held {
    std::string value;
    std::uint64_t deadline_us = 0;
  };
  const std::map<std::string, Held>& held() const { return held_; }

 private:
  void Put(const std::string& key, const std::string& value, std::uint64_t ttl_us) {
    held_[key] = {value, ttl_us == 0 ? 0 : clock_us_ + ttl_us};
  }

  std::map<std::string, Held> held_;
  std::uint64_t clock_us_ = 0;
};

TEST_F(TtlExpiryTest, RandomCommandsMatchTheReference) {
  std::mt19937_64 random(5);
  Reference reference;
  for (std::uint64_t now = 1; now < 1'500; ++now) {
    std::vector<wire::Command> batch;
    for (std::uint64_t left = random() % 8 + 1; left > 0; --left) {
      const std::string key(1, static_cast<char>('a' + random() % 20));
      const std::uint64_t ttl_us = random() % 3 == 0 ? 0 : random() % 30 + 1;
      const std::array<wire::Command, 6> commands = {PutFor(ttl_us, key, std::to_string(now)),
                                                     PutCommand(key, "stays"),
                                                     DeleteCommand(key),
                                                     AppendCommand(key, "+"),
                                                     TouchCommand(key, ttl_us),
                                                     ExpireAt(now)};
      batch.push_back(At(random() % 2 == 0 ? 0 : now, commands.at(random() % commands.size())));
      reference.Apply(batch.back());
    }
    ApplyAll(batch);
    if (random() % 200 == 0) Restart();
    const auto page = db_->View()->Scan("", "", 100, 1 << 20, false);
    ASSERT_EQ(page->items.size(), reference.held().size()) << now;
    for (const StateView::Item& item : page->items) {
      const Reference::Held& expected = reference.held().at(item.key);
      ASSERT_EQ(item.record.value, expected.value) << item.key << " at " << now;
      ASSERT_EQ(item.record.deadline_us, expected.deadline_us) << item.key << " at " << now;
    }
  }
  EXPECT_GT(db_->sessions().expired_keys, 0U);
}

}  // namespace
}  // namespace quorate::storage::storage_ttl_expiry_test
