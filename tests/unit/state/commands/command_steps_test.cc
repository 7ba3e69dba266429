// Limits of commands that are too expensive to reach in a real database.
#include <map>
#include <memory>

#include "base/varint.h"
#include "storage/state/commands/execute.h"
#include "storage/state/commands/features.h"
#include "storage/state/stored_record.h"
#include "tests/unit/state/range_command_test.h"

namespace quorate::storage::range_commands::command_steps_test {
namespace {

using Map = std::map<std::string, std::string, std::less<>>;

class MapCursor final : public Cursor {
 public:
  MapCursor(const Map& map, std::string_view first, std::string_view last)
      : map_(map), at_(map.lower_bound(first)), last_(last) {}

  bool Valid() const override { return at_ != map_.end() && (last_.empty() || key() < last_); }
  std::string_view key() const override { return at_->first; }
  std::string_view stored() const override { return at_->second; }
  void Next() override { ++at_; }
  void Seek(std::string_view target) override { at_ = map_.lower_bound(target); }
  Status status() const override { return {}; }

 private:
  const Map& map_;
  Map::const_iterator at_;
  const std::string last_;
};

// A step is full after two deletions.
struct MapKeys final : KeySpace {
  Result<std::optional<Record>> Get(std::string_view key) const override {
    const auto found = records.find(key);
    return found == records.end() ? std::nullopt : DecodeRecord(found->second);
  }
  Result<std::optional<std::string>> GetRow(std::string_view name) const override {
    const auto found = rows.find(name);
    return found == rows.end() ? std::nullopt : std::optional(found->second);
  }
  Result<std::unique_ptr<Cursor>> NewCursor(Family family, std::string_view first,
                                            std::string_view last) const override {
    return std::make_unique<MapCursor>(family == Family::kRows ? rows : records, first, last);
  }
  void Put(std::string_view key, const RecordHead& head, std::string_view value) override {
    records[std::string(key)] = EncodeRecord(head, value);
  }
  void Delete(std::string_view key) override { deleted += records.erase(std::string(key)); }
  bool StepIsFull() const override { return deleted >= 2; }
  void PutRow(std::string_view name, std::string_view value) override {
    rows[std::string(name)] = value;
  }
  void DeleteRow(std::string_view name) override { rows.erase(std::string(name)); }

  Map records;
  Map rows;
  std::size_t deleted = 0;  // by the current command
};

class CommandStepsTest : public testing::Test {
 protected:
  Applied Apply(const wire::Command& command) {
    keys_.deleted = 0;
    const raft::Entry entry{1, ++index_, raft::EntryKind::kCommand, {}};
    return Execute(entry, &command, keys_,
                   {sessions_, deadlines_, access_, history_, leases_, global_, features_})
        .value();
  }
  // Stores a record of `bytes` bytes, including its key, that is attached to the lease.
  void Attach(const std::string& key, std::uint64_t lease, std::size_t bytes) {
    keys_.Put(key, {.mod_index = 1, .lease = lease}, std::string(bytes - key.size(), 'v'));
    keys_.PutRow(lease_rows::Key(lease, key), {});
  }

  MapKeys keys_;
  raft::Index index_ = 0;
  Sessions sessions_;
  TtlExpiry deadlines_;
  AccessStore access_;
  History history_;
  Leases leases_;
  GlobalState global_;
  Features features_{feature::kHistory};
};

TEST_F(CommandStepsTest, ARangeDeleteResumesAfterAFullStep) {
  Apply(Do({PutOp("a"), PutOp("b"), PutOp("c")}));
  wire::Command command;
  command.mutable_delete_range()->set_max_keys(10);
  const wire::WriteResult result = ResultOf(Apply(command));
  EXPECT_EQ(result.deleted(), 2);
  EXPECT_EQ(result.resume(), "c");
}

TEST_F(CommandStepsTest, ExpiryContinuesAfterAFullStep) {
  Operations puts = {PutOp("a"), PutOp("b"), PutOp("c")};
  for (wire::RangeOperation& put : puts) put.mutable_put()->set_ttl_us(kSecond);
  Apply(Do(puts));
  wire::Command command;
  command.mutable_expire();
  Apply(At(kSecond, command));
  EXPECT_EQ(keys_.records.size(), 1);
  EXPECT_TRUE(deadlines_.HasDueKeys(kSecond, keys_).value());
  Apply(command);
  EXPECT_TRUE(keys_.records.empty() && keys_.rows.empty());
}

TEST_F(CommandStepsTest, TheEndOfASessionContinuesAfterAFullStep) {
  const std::uint64_t session = Apply(OpenCommand(kSecond)).index;
  wire::Command command;
  for (std::uint64_t seq = 1; seq <= 3; ++seq) {
    command = PutCommand(std::to_string(seq), "");
    command.mutable_put()->set_attach(true);
    Apply(InSession(session, seq, command));
  }
  command.mutable_close_session()->set_id(session);
  Apply(command);
  EXPECT_EQ(keys_.records.size(), 1);
  EXPECT_EQ(sessions_.stats().ending, 1);
  command.mutable_end_sessions()->add_id(session);
  Apply(command);
  EXPECT_TRUE(keys_.records.empty());
  EXPECT_EQ(sessions_.stats().ending, 0);
}

TEST_F(CommandStepsTest, ALeaseIsSplitOnlyIfItExceedsTheVisitedBytesAlone) {
  for (std::uint64_t id = 1; id <= 3; ++id) Apply(GrantCommand(id));
  Attach("first", 1, 10);
  for (std::size_t i = 0; i < wire::kMaxVisitedBytes >> 20; ++i) {
    Attach(std::to_string(i), 2, 1 << 20);
  }
  Attach("x", 2, 1);
  Attach("y", 3, 1);
  wire::Command command;
  command.mutable_expire_leases();
  Apply(At(10 * kSecond, command));
  EXPECT_EQ(keys_.deleted, 1);
  Apply(command);
  EXPECT_EQ(keys_.deleted, wire::kMaxVisitedBytes >> 20);
  leases_ = Leases();
  ASSERT_TRUE(leases_.Load(keys_));
  EXPECT_EQ(leases_.ending(), 1);
  EXPECT_EQ(leases_.live(), 1);
  Apply(command);
  EXPECT_TRUE(keys_.records.empty() && keys_.rows.empty());
}

TEST_F(CommandStepsTest, ExpiryRemovesStaleRowsInShortStepsAndThenAllKeysAtOnce) {
  constexpr std::size_t kStepRows = 12'500;
  features_ = Features(feature::kAllowances);
  Apply(GrantCommand(1));
  for (const char* key : {"a", "z"}) Attach(key, 1, 2);
  for (std::size_t i = 0; i < 2 * kStepRows + 10; ++i) {
    keys_.rows.emplace(lease_rows::Key(1, "stale" + std::to_string(i)), "");
  }
  wire::Command command;
  command.mutable_expire_leases()->add_id(1);
  for (int step = 0; step < 2; ++step) {
    const std::size_t before = keys_.rows.size();
    Apply(At(10 * kSecond, command));
    EXPECT_EQ(before - keys_.rows.size(), kStepRows + 1);  // one more for the key before them
    EXPECT_EQ(keys_.records.size(), 2);
    EXPECT_EQ(leases_.live(), 0);
  }
  Apply(command);
  EXPECT_TRUE(keys_.records.empty() && keys_.rows.empty());
}

TEST_F(CommandStepsTest, LimitsTheLeasesOfAUserAndOfTheCluster) {
  Apply(AccessOnCommand());
  AppendVarints(keys_.rows[std::string(lease_rows::kCount)], wire::kMaxLeases - 3, 0U);
  AppendVarint(keys_.rows[lease_rows::Owner("a")], wire::kMaxLeasesPerUser - 1);
  AppendVarint(keys_.rows[lease_rows::Owner("root")], wire::kMaxLeasesPerUser);
  ASSERT_TRUE(leases_.Load(keys_));
  const auto limit_hit_by = [&](const std::string& user, std::uint64_t id) {
    const Applied applied = Apply(By(user, GrantCommand(id)));
    EXPECT_EQ(applied.outcome, applied.have == 0 ? Outcome::kDone : Outcome::kTooManyLeases);
    return applied.have;
  };
  EXPECT_EQ(limit_hit_by("a", 1), 0);
  EXPECT_EQ(limit_hit_by("a", 2), wire::kMaxLeasesPerUser);
  EXPECT_EQ(limit_hit_by("root", 2), 0);
  EXPECT_EQ(limit_hit_by("b", 3), 0);
  EXPECT_EQ(limit_hit_by("root", 4), wire::kMaxLeases);
  wire::Command revoke;
  revoke.mutable_revoke_lease()->set_id(1);
  Apply(By("root", revoke));
  EXPECT_EQ(limit_hit_by("a", 1), 0);
}

TEST_F(CommandStepsTest, ThePermissionCheckOfALeaseSkipsGrantedKeysAndCountsStaleRows) {
  Apply(AccessOnCommand());
  Apply(By("root", GrantCommand(1)));
  for (std::size_t i = 0; i < wire::kMaxVisitedKeys; ++i) {
    keys_.rows.emplace(lease_rows::Key(1, "a" + std::to_string(i)), "");
  }
  wire::Command keep;
  keep.mutable_keep_lease()->set_id(1);
  keys_.PutRow(lease_rows::Key(1, "stale"), {});
  EXPECT_EQ(Apply(By("a", keep)).outcome, Outcome::kDone);
  EXPECT_EQ(Apply(By("b", keep)).outcome, Outcome::kTooMuchVisited);
}

}  // namespace
}  // namespace quorate::storage::range_commands::command_steps_test
