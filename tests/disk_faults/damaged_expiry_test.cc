// The leader's own commands avoid damaged data. They remove all else, and the rest after a repair.
#include <filesystem>
#include <fstream>
#include <iterator>
#include <random>

#include "src/node/expiry/expiry_plan.h"
#include "tests/unit/state/range_command_test.h"

namespace quorate::storage::range_commands::damaged_expiry_test {
namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t kTtl = 10 * kSecond;
constexpr std::uint64_t kLate = 1'000 * kSecond;  // after all deadlines
constexpr std::size_t kBlockBytes = 4 << 10;

// Incompressible, so that it can be found in a table.
std::string Noise(std::size_t seed, std::size_t bytes = 24) {
  std::mt19937 random(static_cast<std::uint32_t>(seed));
  std::string text;
  while (text.size() < bytes) text += static_cast<char>(random());
  return text;
}

std::string KeyOf(const std::string& prefix, std::size_t number) {
  return prefix + std::to_string(100'000 + number);
}

class DamagedExpiry : public RangeCommandTest {
 protected:
  struct Place {
    fs::path table;
    std::size_t offset = 0;
  };

  void SetUp() override {
    RangeCommandTest::SetUp();
    SetFeatureVersion(raft::kFeatureVersion);
  }

  // Each write has a deadline of its own.
  raft::Index Write(const wire::Command& command) { return Must(At(++clock_us_, command)); }
  void AddKey(const std::string& key, const std::string& value) {
    wire::Command put = PutCommand(key, value);
    put.mutable_put()->set_ttl_us(kTtl);
    Write(put);
  }
  void Attach(std::uint64_t session, const std::string& key, const std::string& value) {
    wire::Command put = InSession(session, ++seq_, PutCommand(key, value));
    put.mutable_put()->set_attach(true);
    put.mutable_session()->set_acked_below(seq_);
    Write(put);
  }
  void AddResult(const std::string& name) {
    wire::Command command = IncrementCommand("counter", 1);
    command.mutable_idempotency()->set_key(name);
    command.mutable_idempotency()->set_max_bytes(1 << 30);
    command.mutable_idempotency()->set_lifetime_us(kTtl);
    Write(By("a", command));
  }
  void SwitchHistoryOn() {
    wire::Command command = HistoryOnCommand("");
    command.mutable_change_history()->set_retention_us(kTtl);
    Write(command);
  }

  std::vector<fs::path> Tables(const std::string& name = "db") const {
    std::vector<fs::path> tables;
    for (const auto& file : fs::directory_iterator(root_ / name)) {
      if (file.path().extension() == ".sst") tables.push_back(file.path());
    }
    return tables;
  }
  static void Flip(const Place& place) {
    std::fstream file(place.table, std::ios::in | std::ios::out | std::ios::binary);
    const auto offset = static_cast<std::streamoff>(place.offset);
    const int byte = file.seekg(offset).get();
    file.seekp(offset).put(static_cast<char>(byte ^ 1));
  }
  // Flushes, and damages the first block of each table that contains one of the texts.
  void Damage(const Names& texts) {
    Restart();
    for (const fs::path& table : Tables()) {
      std::ifstream file(table, std::ios::binary);
      const std::string bytes(std::istreambuf_iterator<char>(file), {});
      for (const std::string& text : texts) {
        const std::size_t offset = bytes.find(text.substr(8, 12));
        if (offset != std::string::npos) Flip(damaged_.emplace_back(Place{table, offset}));
      }
    }
    ASSERT_FALSE(damaged_.empty());
  }
  void ReportDamage() { db_->NoteReadError(Fail(ErrorCode::kCorrupt, "found by a check").error()); }
  void Repair() {
    for (const Place& place : std::exchange(damaged_, {})) Flip(place);
    ASSERT_FALSE(db_->ConfirmCorruption());
  }

  // Runs rounds until some in a row propose nothing.
  void Settle(std::uint64_t clock_us = kLate) {
    clock_us_ = clock_us;
    wire::Command stamp;
    stamp.mutable_end_sessions();
    Write(stamp);
    for (int round = 0, idle = 0; idle < 8 && !HasFailure(); ++round) {
      ASSERT_LT(round, 100) << "the rounds make no progress";
      const server::ExpiryPlan plan = server::PlanExpiry(*db_, clock_us, {}, guard_);
      for (const wire::Command& command : plan.commands) Must(At(clock_us, command));
      idle = plan.commands.empty() ? idle + 1 : 0;
    }
  }
  // Two times, because a change is trimmed only a retention after its mark.
  void SettleHistory(std::uint64_t clock_us) {
    Settle(clock_us);
    Settle(clock_us + 2 * kTtl);
  }
  bool IsReadable(const std::string& key) { return db_->View()->GetHead(key).has_value(); }
  // A damaged key counts as present.
  bool Has(const std::string& key) {
    const auto found = db_->View()->GetHead(key);
    return !found || found->has_value();
  }
  std::size_t Count(const std::string& prefix, std::size_t keys) {
    std::size_t count = 0;
    for (std::size_t number = 0; number < keys; ++number)
      count += Has(KeyOf(prefix, number)) ? 1 : 0;
    return count;
  }
  void ExpectAllExpiresAfterRepair() {
    Repair();
    SettleHistory(2 * kLate);
    Names remaining = AllKeys();
    std::erase(remaining, "counter");
    EXPECT_EQ(remaining, Names());
    const SessionStats stats = db_->sessions();
    EXPECT_EQ(stats.open + stats.ending + stats.leases + stats.ending_leases, 0U);
    EXPECT_EQ(stats.idempotency.bytes, 0U);
    EXPECT_EQ(db_->history().changes, 0U);
  }

  server::DamageGuard guard_;
  std::vector<Place> damaged_;
  std::uint64_t clock_us_ = 0;
  std::uint64_t seq_ = 0;
};

TEST_F(DamagedExpiry, ManyDamagedKeysDoNotStarveTheOthers) {
  constexpr std::size_t kKeys = 3'000;
  Names texts;
  for (std::size_t number = 0; number < kKeys; ++number) {
    AddKey(KeyOf("k", number), Noise(number));
    if (number < 2'500 && number % 50 == 0) texts.push_back(Noise(number));
  }
  Damage(texts);
  ReportDamage();
  Settle();
  for (std::size_t number = 0; number < kKeys; ++number) {
    ASSERT_NE(Has(KeyOf("k", number)), IsReadable(KeyOf("k", number))) << number;
  }
  EXPECT_GT(Count("k", kKeys), 2 * kMaxStepKeys);
  EXPECT_FALSE(Has(KeyOf("k", kKeys - 1)));
  EXPECT_TRUE(guard_.defers());
  ExpectAllExpiresAfterRepair();
}

TEST_F(DamagedExpiry, ADamagedSeparateValueDelaysNothing) {
  SwitchHistoryOn();
  AddKey("key", Noise(1, kBlockBytes));
  Write(GrantCommand(1));
  Write(Do({PutOp("leased", Noise(2, kBlockBytes), 1)}));
  Attach(Write(OpenCommand(kTtl)), "attached", Noise(3, kBlockBytes));
  Damage({Noise(1), Noise(2), Noise(3)});
  ASSERT_FALSE(db_->View()->Get("key"));
  ReportDamage();
  SettleHistory(kLate);
  EXPECT_EQ(AllKeys(), Names());
  EXPECT_EQ(db_->history().changes, 0U);
  EXPECT_FALSE(guard_.defers());
}

TEST_F(DamagedExpiry, ALeaseWaitsWholeUntilItsDamagedKeyIsOverwritten) {
  constexpr std::size_t kKeys = 400;
  for (std::uint64_t id = 1; id <= 3; ++id) {
    Write(GrantCommand(id));
    for (std::size_t number = 0; number < kKeys; ++number) {
      Write(Do({PutOp(KeyOf(std::to_string(id), number), Noise(id * kKeys + number), id)}));
    }
  }
  Damage({Noise(2 * kKeys + kKeys / 2)});
  ReportDamage();
  Settle();
  EXPECT_EQ(Count("1", kKeys) + Count("3", kKeys), 0U);
  EXPECT_EQ(Count("2", kKeys), kKeys);
  for (std::size_t number = 0; number < kKeys; ++number) {
    if (!IsReadable(KeyOf("2", number))) Write(PutCommand(KeyOf("2", number), "new"));
  }
  Settle(2 * kLate);
  EXPECT_EQ(db_->sessions().leases, 0U);
}

TEST_F(DamagedExpiry, ASessionOfManyStepsWaitsWhole) {
  constexpr std::size_t kKeys = 9'000;
  const std::uint64_t damaged = Write(OpenCommand(kTtl));
  const std::uint64_t intact = Write(OpenCommand(kTtl));
  for (std::size_t number = 0; number < kKeys; ++number) {
    Attach(damaged, KeyOf("a", number), Noise(number));
    Attach(intact, KeyOf("b", number), "");
  }
  Damage({Noise(kKeys - 500)});
  ReportDamage();
  Settle();
  EXPECT_EQ(Count("a", kKeys), kKeys);
  EXPECT_EQ(Count("b", kKeys), 0U);
  EXPECT_EQ(db_->sessions().open, 1U);
  ExpectAllExpiresAfterRepair();
}

TEST_F(DamagedExpiry, KeysExpireOnBothSidesOfDamageInTheirIndex) {
  constexpr std::size_t kKeys = 1'000;
  for (std::size_t number = 0; number < kKeys; ++number) AddKey(Noise(number), "");
  Damage({Noise(kKeys / 2)});
  Settle();
  EXPECT_TRUE(guard_.defers());
  std::size_t left = 0;
  for (std::size_t number = 0; number < kKeys; ++number) left += Has(Noise(number)) ? 1 : 0;
  EXPECT_LT(left, kKeys / 3);  // those of one block of rows and one of records
  ExpectAllExpiresAfterRepair();
}

TEST_F(DamagedExpiry, HistoryIsTrimmedUpToDamageThatWasUnknown) {
  constexpr std::size_t kChanges = 3'000;
  SwitchHistoryOn();
  for (std::size_t number = 0; number < kChanges; ++number) {
    Write(PutCommand(Noise(number), ""));
  }
  Damage({Noise(kChanges / 2)});
  Write(GrantCommand(1));
  SettleHistory(kLate);
  EXPECT_FALSE(db_->corruption().empty());
  EXPECT_EQ(db_->history().changes, kChanges - wire::kMaxTrimmedChanges);
  EXPECT_EQ(db_->sessions().leases, 0U);
  Repair();
  SettleHistory(2 * kLate);
  EXPECT_EQ(db_->history().changes, 0U);
}

TEST_F(DamagedExpiry, ResultsExpireUpToDamageThatWasUnknown) {
  for (std::size_t number = 0; number < 3'000; ++number) AddResult(Noise(number));
  const std::uint64_t bytes = db_->sessions().idempotency.bytes;
  Damage({Noise(1'500)});
  Settle();
  EXPECT_FALSE(db_->corruption().empty());
  EXPECT_GT(db_->sessions().idempotency.bytes, 0U);
  EXPECT_LT(db_->sessions().idempotency.bytes, bytes);
  ExpectAllExpiresAfterRepair();
}

// This fails if a command reads something that the guard has not tried.
TEST_F(DamagedExpiry, NoDamagedBlockStopsTheApplier) {
  constexpr std::size_t kOwners = 40;
  constexpr std::size_t kKeys = 8;
  const auto key = [](const char* kind, std::size_t owner, std::size_t number) {
    return KeyOf(KeyOf(kind, owner), number) + Noise(owner * kKeys + number, 40);
  };
  SwitchHistoryOn();
  for (std::size_t owner = 0; owner < kOwners; ++owner) {
    Write(By(Noise(owner, 200), GrantCommand(1 + owner)));
    const std::uint64_t session = Write(OpenCommand(kTtl));
    for (std::size_t number = 0; number < kKeys; ++number) {
      AddKey(key("key", owner, number), "");
      Write(Do({PutOp(key("lease", owner, number), "", 1 + owner)}));
      Attach(session, key("session", owner, number), "");
      AddResult(key("result", owner, number));
    }
  }
  Restart();
  db_.reset();
  fs::rename(root_ / "db", root_ / "intact");
  std::size_t deferrals = 0;
  for (const fs::path& table : Tables("intact")) {
    for (std::size_t offset = 0; offset < fs::file_size(table); offset += kBlockBytes / 2) {
      SCOPED_TRACE(table.filename().string() + " at " + std::to_string(offset));
      db_.reset();
      fs::remove_all(root_ / "db");
      fs::copy(root_ / "intact", root_ / "db");
      damaged_ = {{fs::path(root_ / "db") / table.filename(), offset}};
      Flip(damaged_.front());
      auto opened = OpenDatabase(root_ / "db", {});
      if (!opened) continue;
      db_ = std::move(*opened);
      guard_ = {};
      ReportDamage();
      SettleHistory(kLate);
      deferrals += guard_.defers() ? 1 : 0;
      for (const Place& place : std::exchange(damaged_, {})) Flip(place);
      for (const char* kind : {"lease", "session"}) {
        for (std::size_t owner = 0; owner < kOwners; ++owner) {
          for (std::size_t number = 1; number < kKeys; ++number) {
            ASSERT_EQ(Has(key(kind, owner, number)), Has(key(kind, owner, 0))) << kind << owner;
          }
        }
      }
      ExpectAllExpiresAfterRepair();
      if (HasFailure()) return;
    }
  }
  EXPECT_GT(deferrals, 20U);
}

}  // namespace
}  // namespace quorate::storage::range_commands::damaged_expiry_test
