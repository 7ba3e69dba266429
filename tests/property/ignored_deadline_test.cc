// An injected bug: digests ignore deadlines, so a transaction does not conflict with a touch.
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <vector>

#include "storage/state/db/database.h"
#include "tests/property/command_generator.h"
#include "tests/property/model/digest_model.h"
#include "tests/support/storage_test_util.h"

namespace quorate::property::ignored_deadline_test {
namespace {

std::atomic<bool> ignores_deadlines{false};

raft::Entry EntryOf(raft::Index index, const wire::Command& command) {
  return {1, index, raft::EntryKind::kCommand, Bytes::Copy(command.SerializeAsString())};
}

// A transaction reads a permanent key, which gets a TTL before the commit.
bool AgreesWithModel() {
  wire::Command touch;
  touch.mutable_touch()->set_key("k");
  touch.mutable_touch()->set_ttl_us(1'000'000);
  wire::Command commit;
  wire::RangeCompare& compare = *commit.mutable_range_transaction()->add_compare();
  compare.mutable_range()->set_first("k");
  compare.set_digest(DigestWith(0, {.mod_index = 2}));
  const std::vector<raft::Entry> entries = {
      storage::ConfigurationEntry(1, ConfigurationWith(raft::kFeatureVersion)),
      storage::PutEntry(2, "k", "v"), EntryOf(3, touch), EntryOf(4, commit)};

  const storage::TemporaryDirectory directory("ignored_deadline");
  const auto state = storage::OpenDatabase(directory.path(), {}).value();
  StateModel model;
  for (const raft::Entry& entry : entries) {
    if (state->Apply({&entry, 1}).value().front().result != model.Apply(entry).result) return false;
  }
  return true;
}

TEST(IgnoredDeadline, IsDetected) {
  EXPECT_TRUE(AgreesWithModel());
  ignores_deadlines = true;
  EXPECT_FALSE(AgreesWithModel());
  ignores_deadlines = false;
}

}  // namespace

// The linker's option --wrap defines these two symbols for wire::DigestInput().
using Input = std::array<char, 16>;
Input RealInput(std::uint64_t, std::uint64_t) asm("__real__ZN7quorate4wire11DigestInputEmm");
Input WrappedInput(std::uint64_t, std::uint64_t) asm("__wrap__ZN7quorate4wire11DigestInputEmm");

Input WrappedInput(std::uint64_t mod_index, std::uint64_t deadline_us) {
  return RealInput(mod_index, ignores_deadlines ? 0 : deadline_us);
}

}  // namespace quorate::property::ignored_deadline_test
