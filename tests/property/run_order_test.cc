// No write of a run is executed after the log has rejected an earlier one that its client retries.
// The command generator rarely fills a session, so this test makes its own chains.
#include <gtest/gtest.h>

#include <cstdint>
#include <random>
#include <string>

#include "client/proto/limits.h"
#include "storage/state/commands/features.h"
#include "tests/property/checked_machine.h"
#include "tests/property/command_generator.h"
#include "tests/property/model/state_model.h"

namespace quorate::property::run_order_test {
namespace {

using storage::Outcome;

constexpr const char* kPassed = "a write has passed a rejected one";
constexpr const char* kDiffers = "an outcome differs from the model";

class Chains {
 public:
  explicit Chains(std::uint32_t machine_version) {
    model_.Apply(Configuration(raft::kFeatureVersion));
    machine_.Apply(Configuration(machine_version), findings);
    wire::Command command;
    command.mutable_change_global()->set_add("global/");
    Apply(command);
    command.mutable_open_session()->set_ttl_us(wire::kMaxSessionTtlUs);
    session_ = Apply(command).index;
    command.mutable_put()->set_key("long");
    command.mutable_put()->set_value(std::string(1'000'000, 'v'));
    Apply(command);
  }

  // Executes a chain of random writes, and returns whether one of them was rejected.
  bool Execute(std::mt19937_64& random, bool in_run) {
    bool rejected = false;
    for (int position = 0; position < 6; ++position) {
      wire::Command command = NewWrite(random() % 8);
      command.set_chain(1);
      command.set_starts_chain(position == 0);
      command.set_in_run(in_run);
      const Outcome outcome = Apply(command).outcome;
      if ((outcome == Outcome::kDeferred) != (rejected && in_run)) findings[kPassed] = "";
      rejected =
          rejected || outcome == Outcome::kUnannounced || outcome == Outcome::kTooManyPending;
    }
    return rejected;
  }

  Findings findings;

 private:
  static raft::Entry Configuration(std::uint32_t version) {
    return {1, 1, raft::EntryKind::kConfiguration,
            Bytes::Copy(ConfigurationWith(version).Encode())};
  }

  wire::Command NewWrite(std::uint64_t kind) {
    wire::Command command;
    if (kind == 0) {
      command.mutable_put()->set_key("global/unannounced");
    } else if (kind == 1) {  // The session is full after five of these.
      command.mutable_transaction()->add_then()->set_get("long");
      command.mutable_session()->set_id(session_);
      command.mutable_session()->set_seq(++seq_);
    } else if (kind == 2) {  // A final error stops nothing.
      command.mutable_compare_and_set()->set_key("absent");
      command.mutable_compare_and_set()->set_mod_index(1);
    } else {
      command.mutable_put()->set_key("key");
    }
    return command;
  }

  storage::Applied Apply(const wire::Command& command) {
    const raft::Entry entry{1, ++index_, raft::EntryKind::kCommand,
                            Bytes::Copy(command.SerializeAsString())};
    storage::Applied applied = machine_.Apply(entry, findings);
    if (model_.Apply(entry).outcome != applied.outcome) findings[kDiffers] = "";
    return applied;
  }

  StateModel model_;
  CheckedMachine machine_{kCostLimits};
  raft::Index index_ = 1;
  std::uint64_t session_ = 0;
  std::uint64_t seq_ = 1;
};

Findings FindingsOfChains(std::uint32_t machine_version) {
  std::mt19937_64 random(1);
  Chains chains(machine_version);
  int rejections = 0;
  for (int chain = 0; chain < 60; ++chain) {
    if (chains.Execute(random, /*in_run=*/chain % 3 != 0)) ++rejections;
  }
  EXPECT_GT(rejections, 10);
  return chains.findings;
}

TEST(RunOrder, OnlyARejectionInARunDefersTheRestOfItsChain) {
  EXPECT_EQ(FindingsOfChains(raft::kFeatureVersion), Findings());
}

// The injected bug is a state machine without the rule.
TEST(RunOrder, TheFaultOfFeatureVersion23IsDetected) {
  const Findings findings = FindingsOfChains(storage::feature::kWriteRuns - 1);
  EXPECT_TRUE(findings.contains(kPassed));
  EXPECT_TRUE(findings.contains(kDiffers));
}

}  // namespace
}  // namespace quorate::property::run_order_test
