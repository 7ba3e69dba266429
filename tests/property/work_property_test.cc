// No command may do more work than it declares (work_bound.h), and no user may harm
// another through a lease. Feature version 11 has both kinds of fault, and serves as the control.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>
#include <set>
#include <string>

#include "storage/state/commands/features.h"
#include "tests/property/burst_generator.h"
#include "tests/property/checked_machine.h"
#include "tests/property/command_generator.h"

namespace quorate::property::work_property_test {
namespace {

using storage::Outcome;

constexpr const char* kForeignDeletion =
    "a user causes the deletion of a key that it may not write";
constexpr const char* kOwnerLockedOut = "an owner cannot renew or revoke its lease";
constexpr const char* kSplitLease = "the keys of a small lease are deleted at several indexes";

bool MayWrite(const std::string& user, const std::string& key) {
  return std::ranges::any_of(BurstUsers().at(user),
                             [&](const std::string& prefix) { return key.starts_with(prefix); });
}

struct LeasedKeys {
  std::set<std::string> keys;
  std::size_t bytes = 0;
};

std::map<std::uint64_t, LeasedKeys> KeysByLease(const sim::ModelState& state) {
  std::map<std::uint64_t, LeasedKeys> leases;
  for (const auto& [key, record] : state.data) {
    if (record.lease == 0) continue;
    leases[record.lease].keys.insert(key);
    leases[record.lease].bytes += key.size() + record.value.size();
  }
  return leases;
}

// The checks of leases know only the commands, their outcomes and the keys.
class BurstRun {
 public:
  BurstRun(std::uint32_t feature_version, std::uint64_t seed, bool allowances = false)
      : random_(seed) {
    machine_.ExpectAllowances();
    machine_.Apply({1, ++index_, raft::EntryKind::kConfiguration,
                    Bytes::Copy(ConfigurationWith(feature_version).Encode())},
                   findings_);
    BurstGenerator generator(seed);
    for (int burst = 0; burst < 400; ++burst) {
      for (wire::Command& command : generator.Next(index_ + 1)) {
        if (allowances && random_() % 2 == 0) AddAllowanceOrNames(command);
        Apply(command);
      }
    }
  }

  const Findings& findings() const { return findings_; }
  const std::map<std::string, int>& situations() const { return situations_; }

 private:
  void AddAllowanceOrNames(wire::Command& command) {
    if (!command.has_expire() && !command.has_expire_leases()) {
      const std::uint64_t most = std::uint64_t{16} << random_() % 8;
      command.set_chain(1);
      command.set_starts_chain(true);
      command.set_budget(static_cast<std::uint32_t>(most));
      return command.set_allowance(static_cast<std::uint32_t>(1 + random_() % most));
    }
    if (command.has_expire_leases()) {
      for (const auto& [id, keys] : KeysByLease(machine_.state()))
        command.mutable_expire_leases()->add_id(id);
      return;
    }
    for (const auto& [key, record] : machine_.state().data) {
      wire::Expire::Key& named = *command.mutable_expire()->add_keys();
      named.set_key(key);
      named.set_deadline_us(record.deadline_us);
    }
  }

  void Apply(const wire::Command& command) {
    const bool ends_leases = command.has_revoke_lease() || command.has_expire_leases();
    std::map<std::uint64_t, LeasedKeys> before;
    if (ends_leases) before = KeysByLease(machine_.state());
    const storage::Applied applied = machine_.Apply(
        {1, ++index_, raft::EntryKind::kCommand, Bytes::Copy(command.SerializeAsString())},
        findings_);
    wire::WriteResult result;
    ASSERT_TRUE(result.ParseFromString(applied.result));
    if (result.lease() != 0) owners_[result.lease()] = command.user();
    for (const auto& [id, lease] : before) CheckDeletions(command, id, lease);
    const auto owner = owners_.find(command.keep_lease().id() + command.revoke_lease().id());
    const bool is_owner = owner != owners_.end() && owner->second == command.user();
    if (is_owner && applied.outcome != Outcome::kDone &&
        (applied.outcome != Outcome::kDeferred || command.allowance() == 0) &&
        applied.outcome != Outcome::kLeaseNotFound) {
      Find(kOwnerLockedOut);
    }
    Count(command, applied.outcome, is_owner);
  }

  // The user who granted a lease chose its TTL, and so causes its expiry.
  void CheckDeletions(const wire::Command& command, std::uint64_t id, const LeasedKeys& before) {
    const std::string& cause = command.has_revoke_lease() ? command.user() : owners_.at(id);
    std::size_t deleted = 0;
    for (const std::string& key : before.keys) {
      if (machine_.state().data.contains(key)) continue;
      ++deleted;
      if (!MayWrite(cause, key)) Find(kForeignDeletion);
    }
    const bool fits = before.keys.size() <= kScaledLimits.work.visited_keys &&
                      before.bytes <= kScaledLimits.work.visited_bytes;
    if (fits && deleted > 0 && deleted < before.keys.size()) Find(kSplitLease);
    situations_["a small lease is revoked in steps"] += fits && command.revoke_lease().id() == id &&
                                                        deleted == 0 &&
                                                        machine_.leases().ending() > ending_leases_;
    situations_["a large lease is deleted in steps"] += !fits && deleted > 0;
  }

  void Count(const wire::Command& command, Outcome outcome, bool is_owner) {
    const bool restricted = command.has_keep_lease() && !is_owner && command.user() != "root";
    situations_["another user renews a lease"] += restricted && outcome == Outcome::kDone;
    situations_["another user may not renew a lease"] += restricted && outcome == Outcome::kDenied;
    situations_["a transaction reaches the limits"] +=
        command.has_range_transaction() && outcome == Outcome::kTooMuchVisited;
    situations_["a session closes in steps"] +=
        command.has_close_session() && machine_.sessions().ending > 0;
    ending_leases_ = machine_.leases().ending();
  }

  void Find(const char* violation) {
    findings_.try_emplace(violation, "entry " + std::to_string(index_));
  }

  std::mt19937_64 random_;
  CheckedMachine machine_{kScaledLimits};
  raft::Index index_ = 0;
  std::map<std::uint64_t, std::string> owners_;
  std::uint64_t ending_leases_ = 0;
  Findings findings_;
  std::map<std::string, int> situations_;
};

TEST(WorkProperty, BurstsAtTheLimitsStayWithinTheirBoundsAndHarmNoOtherUser) {
  std::map<std::string, int> reached;
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    const BurstRun run(raft::kFeatureVersion, seed);
    EXPECT_EQ(run.findings(), Findings()) << "seed " << seed;
    for (const auto& [situation, count] : run.situations()) reached[situation] += count;
  }
  for (const auto& [situation, count] : reached) EXPECT_GT(count, 3) << situation;
}

TEST(WorkProperty, BurstsStayWithinTheirAllowances) {
  for (const std::uint32_t version : {storage::feature::kVisitPrices - 1, raft::kFeatureVersion}) {
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
      EXPECT_EQ(BurstRun(version, seed, /*allowances=*/true).findings(), Findings())
          << "feature version " << version << ", seed " << seed;
    }
  }
}

TEST(WorkProperty, IgnoredAllowancesAreDetected) {
  const BurstRun run(storage::feature::kAllowances - 1, 1, /*allowances=*/true);
  EXPECT_TRUE(run.findings().contains(kBeyondAllowance));
}

TEST(WorkProperty, BoundsFollowThePrefixAndTheRanges) {
  const storage::HistoryStatus history{.enabled = true, .prefix = "h/"};
  wire::Command command;
  const auto nested = [&] {
    return command.mutable_range_transaction()->add_otherwise()->mutable_transaction()->add_then();
  };
  const auto work = [&] { return WorstCaseWork(command, {history}); };
  command.mutable_put()->set_key("other");
  EXPECT_EQ(work().rows_read, 0U);
  command.mutable_put()->set_key("h/k");
  EXPECT_GT(work().bytes_written, wire::kMaxStoredValueBytes);
  wire::KeyRange& range = *nested()->mutable_read()->mutable_range();
  EXPECT_LT(work().rows_read, 10U);
  range.set_last("");
  EXPECT_GT(work().rows_read, wire::kMaxVisitedKeys);
  EXPECT_EQ(work().rows_written, 0U);
  for (int i = 0; i < 9; ++i) nested()->mutable_delete_()->mutable_range()->set_last("");
  EXPECT_LT(work().rows_written, 6 * wire::kMaxVisitedKeys);
}

TEST(WorkProperty, EveryKindOfCommandStaysWithinItsBound) {
  StateModel model;
  CommandGenerator generator(1, model);
  CheckedMachine machine(kCostLimits);
  Findings findings;
  std::map<std::uint64_t, int> deferrals;  // by Applied::have
  for (raft::Index index = 1; index <= 10'000; ++index) {
    const raft::Entry entry = generator.Next(index);
    const storage::Applied applied = machine.Apply(entry, findings);
    const bool deferred = applied.outcome == Outcome::kDeferred;
    ASSERT_EQ(model.Apply(entry, deferred, machine.carried()).outcome, applied.outcome)
        << "at index " << index;
    if (deferred) ++deferrals[applied.have];
  }
  EXPECT_GT(deferrals[0], 50) << "in a broken chain";
  EXPECT_GT(deferrals[1], 50) << "over the allowance";
  EXPECT_EQ(findings, Findings());
}

TEST(WorkProperty, TheFaultsOfFeatureVersion11AreDetected) {
  using wire::Command;
  const BurstRun run(storage::feature::kHistory, 1);
  for (const char* violation : {kForeignDeletion, kOwnerLockedOut, kSplitLease}) {
    EXPECT_TRUE(run.findings().contains(violation)) << violation;
  }
  for (const Command::OperationCase operation :
       {Command::kGrantLease, Command::kKeepLease, Command::kDeleteRange, Command::kExpire,
        Command::kCloseSession, Command::kEndSessions, Command::kRangeTransaction}) {
    EXPECT_TRUE(run.findings().contains(WorkFinding(operation))) << WorkFinding(operation);
  }
}

}  // namespace
}  // namespace quorate::property::work_property_test
