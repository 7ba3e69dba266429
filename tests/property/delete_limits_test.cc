// A range delete removes all its keys or none. The command generator stays far below the limits, so
// this test fills ranges to just below and above them, and compares each delete with the model.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <random>
#include <ranges>
#include <string>

#include "client/proto/limits.h"
#include "storage/state/commands/features.h"
#include "tests/property/checked_machine.h"
#include "tests/property/command_generator.h"
#include "tests/property/model/state_model.h"

namespace quorate::property::delete_limits_test {
namespace {

using storage::Outcome;

constexpr const char* kDiffersFromModel = "a result or the keys differ from the model";
constexpr std::uint32_t kBeforeLargeDeletes = storage::feature::kLargeDeletes - 1;

struct DeleteConditions {
  std::uint32_t version = raft::kFeatureVersion;
  bool history = false;
  // The injected bugs.
  bool lacks_new_rules = false;  // only the model has `version`
  bool falls_back = false;       // a delete that is too large takes a step
};

class DeleteRun {
 public:
  explicit DeleteRun(const DeleteConditions& conditions) : falls_back_(conditions.falls_back) {
    const auto configure = [](std::uint32_t version) {
      return raft::Entry{1, 1, raft::EntryKind::kConfiguration,
                         Bytes::Copy(ConfigurationWith(version).Encode())};
    };
    model_.Apply(configure(conditions.version));
    machine_.Apply(configure(conditions.lacks_new_rules ? kBeforeLargeDeletes : conditions.version),
                   findings_);
    if (!conditions.history) return;
    wire::Command command;
    command.mutable_change_history()->set_enable("");
    Apply(command);
  }

  void Fill(std::size_t count, std::size_t key_bytes, std::size_t value_bytes) {
    wire::Command command;
    for (std::size_t left = count; left > 0; --left) {
      wire::RangePut& put = *command.mutable_range_transaction()->add_then()->mutable_put();
      put.set_key(std::to_string(++keys_));
      put.mutable_key()->resize(key_bytes, 'k');
      put.set_value(std::string(value_bytes, 'v'));
      if (left > 1 && command.ByteSizeLong() < wire::kMaxRangeTransactionBytes / 4) continue;
      EXPECT_EQ(Apply(command), Outcome::kDone);
      command.Clear();
    }
  }

  // The limit 0 is that of the etcd port, which also limits the result.
  Outcome DeleteAll(std::uint64_t limit = wire::kMaxAtomicDeleteBytes, bool previous = false) {
    wire::Command command;
    if (limit == 0) command.set_max_result_bytes(1 << 20);
    wire::RangeTransaction& transaction = *command.mutable_range_transaction();
    transaction.set_max_deleted_bytes(limit);
    wire::RangeDelete& deletion = *transaction.add_then()->mutable_delete_();
    deletion.mutable_range()->set_last("");
    deletion.set_return_previous(previous);
    return Apply(command);
  }

  const Findings& findings() const { return findings_; }

 private:
  raft::Entry NextEntry(const wire::Command& command) {
    return {1, ++index_, raft::EntryKind::kCommand, Bytes::Copy(command.SerializeAsString())};
  }

  Outcome Apply(const wire::Command& command) {
    const raft::Entry entry = NextEntry(command);
    const storage::Applied expected = model_.Apply(entry);
    const storage::Applied applied = machine_.Apply(entry, findings_);
    if (falls_back_ && applied.outcome == Outcome::kResultTooLarge) {
      wire::Command step;
      step.mutable_delete_range()->set_max_keys(wire::kMaxDeleteRangeKeys);
      machine_.Apply(NextEntry(step), findings_);
    }
    if (applied.outcome != expected.outcome || applied.result != expected.result ||
        !std::ranges::equal(machine_.state().data | std::views::keys,
                            model_.keys() | std::views::keys)) {
      findings_.try_emplace(kDiffersFromModel, "entry " + std::to_string(entry.index));
    }
    return applied.outcome;
  }

  const bool falls_back_;
  StateModel model_;
  CheckedMachine machine_{kCostLimits};
  raft::Index index_ = 1;
  std::uint64_t keys_ = 0;
  Findings findings_;
};

std::size_t MostKeysOfSize(std::size_t key_bytes) {
  return wire::kMaxDeletedKeyBytes / (key_bytes + wire::kBytesPerDeletedKey);
}

TEST(DeleteLimits, AThousandOfTheLongestKeysWithEightMebibytesFit) {
  for (const std::uint32_t version : {kBeforeLargeDeletes, raft::kFeatureVersion}) {
    DeleteRun run({.version = version});
    run.Fill(1'000, wire::kMaxKeyBytes, (8 << 20) / 1'000 + 1);
    EXPECT_EQ(run.DeleteAll(), Outcome::kDone) << version;
    EXPECT_EQ(run.findings(), Findings());
  }
}

TEST(DeleteLimits, OneRecordBeyondEitherLimitDeletesNothing) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    std::mt19937_64 random(seed);
    const std::size_t key_bytes = wire::kMaxKeyBytes - random() % 1'000;
    const std::size_t value_bytes = seed % 2 == 0 ? random() % 100 : 50'000 + random() % 50'000;
    const std::size_t record_bytes = key_bytes + value_bytes + wire::kResultBytesPerRecord;
    const std::size_t most =
        std::min(MostKeysOfSize(key_bytes), wire::kMaxAtomicDeleteBytes / record_bytes);
    DeleteRun run({.history = seed > 2});
    run.Fill(most, key_bytes, value_bytes);
    EXPECT_EQ(run.DeleteAll(), Outcome::kDone) << seed;
    run.Fill(most + 1, key_bytes, value_bytes);
    EXPECT_EQ(run.DeleteAll(), Outcome::kResultTooLarge) << seed;
    EXPECT_EQ(run.DeleteAll(0), Outcome::kDone) << seed;
    EXPECT_EQ(run.findings(), Findings()) << seed;
  }
}

TEST(DeleteLimits, ValuesCountAsVisitedOnlyIfTheyAreReturned) {
  for (const std::uint32_t version : {kBeforeLargeDeletes, raft::kFeatureVersion}) {
    DeleteRun run({.version = version, .history = true});
    run.Fill(wire::kMaxVisitedBytes / wire::kMaxValueBytes, 8, wire::kMaxValueBytes);
    EXPECT_EQ(run.DeleteAll(0, /*previous=*/true), Outcome::kTooMuchVisited) << version;
    EXPECT_EQ(run.DeleteAll(0),
              version == kBeforeLargeDeletes ? Outcome::kTooMuchVisited : Outcome::kDone);
    EXPECT_EQ(run.findings(), Findings()) << version;
  }
}

TEST(DeleteLimits, InjectedBugsAreDetected) {
  for (const bool falls_back : {false, true}) {
    DeleteRun run({.lacks_new_rules = !falls_back, .falls_back = falls_back});
    run.Fill(MostKeysOfSize(wire::kMaxKeyBytes) + 1, wire::kMaxKeyBytes, 1);
    EXPECT_EQ(run.findings(), Findings());
    run.DeleteAll();
    EXPECT_TRUE(run.findings().contains(kDiffersFromModel)) << falls_back;
  }
}

}  // namespace
}  // namespace quorate::property::delete_limits_test
