// Checks that the generator reaches every command and every outcome that the model knows. A command
// that is added to the wire contract must be added to both.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "client/proto/duplicate_keys.h"
#include "storage/state/commands/features.h"
#include "storage/state/ranges/command_parts.h"
#include "tests/property/command_generator.h"

namespace quorate::property::generator_test {
namespace {

using storage::Outcome;

struct Reached {
  std::set<int> executed;  // field numbers in wire::Command
  std::set<Outcome> outcomes;
  std::map<std::string, int> situations;

  void Count(const std::string& situation, bool happened) { situations[situation] += happened; }
};

void CountRangeParts(const wire::RangeTransaction& transaction,
                     const wire::RangeTransactionResult& result, Reached& reached) {
  if (transaction.compare_size() == 1 && transaction.compare(0).has_unchanged_since()) {
    reached.Count("an unchanged range", result.succeeded());
    reached.Count("a changed range", !result.succeeded());
  }
  if (transaction.compare_size() == 1 && transaction.compare(0).has_digest()) {
    reached.Count("an unchanged digest", result.succeeded());
    reached.Count("a changed digest", !result.succeeded());
  }
  const auto& branch = result.succeeded() ? transaction.then() : transaction.otherwise();
  for (int i = 0; i < branch.size(); ++i) {
    const wire::RangeOperation& operation = branch[i];
    const wire::RangeOperationResult& part = result.results(i);
    reached.Count("a read of the past", operation.read().as_of() != 0 && part.items_size() > 0);
    reached.Count("a read beyond its limit", part.more());
    reached.Count("a delete of several keys", operation.has_delete_() && part.count() > 1);
    reached.Count("a nested transaction", part.transaction().results_size() > 0);
    reached.Count("a put that keeps the lease", operation.put().keep_lease());
  }
}

void CountRulesOfVersion23(const wire::Command& command, const storage::Applied& answer,
                           const Keys& before, const Keys& after, Reached& reached) {
  const wire::RangeTransaction& ranges = command.range_transaction();
  const bool done = answer.outcome == Outcome::kDone && !answer.repeated;
  const bool reads_past = storage::AnyPart(ranges, [](const auto& part) { return !!part.as_of; });
  reached.Count("a version without history", command.has_range_transaction() && !reads_past &&
                                                 answer.outcome == Outcome::kNoHistory);
  reached.Count("a key is written twice", done && wire::HasDuplicateKey(ranges));
  reached.Count("blind puts", done && ranges.blind() && ranges.then_size() > 1);
  reached.Count("a delete exceeds max_deleted_bytes",
                ranges.max_deleted_bytes() != 0 && answer.outcome == Outcome::kResultTooLarge);
  std::size_t compared_bytes = 0;
  for (const wire::RangeCompare& compare : ranges.compare()) {
    const auto found = before.find(compare.range().first());
    if (found != before.end()) compared_bytes += found->second.value->size();
  }
  reached.Count("named keys exceed the visited bytes",
                done && compared_bytes > wire::kMaxVisitedBytes);
  const bool keeps_session = std::ranges::any_of(after, [&](const auto& one) {
    const storage::RecordHead& head = one.second.head;
    return head.mod_index == answer.index && head.owner != 0 && head.owner != answer.index &&
           head.owner != command.session().id();
  });
  reached.Count("a single write keeps a session",
                keeps_session && !command.has_transaction() && !command.has_range_transaction());
  reached.Count("a range transaction keeps a session", keeps_session && ranges.then_size() > 0);
}

// Counts only the writes whose session owns the guard key, so that the revision decides.
void CountGuardRevisions(const wire::SessionRef& session, const storage::Applied& answer,
                         const Keys& before, Reached& reached) {
  const auto guard = before.find(session.guard_key());
  const bool decides = session.guard_revision() != 0 && !answer.repeated && guard != before.end() &&
                       guard->second.head.owner == session.id();
  reached.Count("a guard's revision matches", decides && answer.outcome == Outcome::kDone);
  reached.Count("a guard's revision is outdated", decides && answer.outcome == Outcome::kLockLost);
}

bool RemovesAssignedRole(const wire::ChangeAccess& change, const AccessModel& before) {
  return std::ranges::any_of(before.users, [&](const auto& user) {
    const auto& roles = user.second.roles();
    return std::ranges::find_first_of(roles, change.removed_roles()) != roles.end();
  });
}

// Applies one entry, and notes what it did.
void Step(const raft::Entry& entry, StateModel& model, Reached& reached) {
  const Keys keys_before = model.keys();
  const storage::HistoryStatus before = model.history().status();
  const std::size_t keys = keys_before.size();
  const std::uint64_t result_bytes = model.idempotency().bytes();
  const AccessModel access_before = model.access();
  const storage::Applied answer = model.Apply(entry);
  reached.outcomes.insert(answer.outcome);
  reached.Count("an unannounced write", answer.outcome == Outcome::kUnannounced);
  wire::Command command;
  if (entry.kind != raft::EntryKind::kCommand ||
      !command.ParseFromString(std::string(entry.data.view()))) {
    return;
  }
  CountRulesOfVersion23(command, answer, keys_before, model.keys(), reached);
  if (model.feature_version() >= storage::feature::kGuardRevisions) {
    CountGuardRevisions(command.session(), answer, keys_before, reached);
  }
  if (answer.outcome != Outcome::kDone) return;
  reached.executed.insert(command.operation_case());
  reached.Count("an announced write", command.notice() != 0 && !model.global().prefixes.empty());
  reached.Count("a repeated opening", command.has_opening() && answer.repeated);
  reached.Count("a guarded write", !command.session().guard_key().empty() &&
                                       model.feature_version() >= storage::feature::kGuardedWrites);
  reached.Count("a repeated idempotency key",
                answer.repeated && !command.has_session() && !command.has_opening());
  if (command.idempotency().commit_only() && !command.has_session() &&
      model.feature_version() >= storage::feature::kCommitKeys) {
    const bool stored = model.idempotency().bytes() > result_bytes;
    reached.Count("a commit uses its key", stored);
    reached.Count("a commit is repeated", answer.repeated);
    reached.Count("a key stays unused",
                  !stored && !answer.repeated && answer.outcome == Outcome::kDone);
  }
  reached.Count("results are forgotten", model.idempotency().bytes() < result_bytes);
  if (answer.repeated) return;
  reached.Count("a removed role leaves its users",
                model.feature_version() >= storage::feature::kExistingRoles &&
                    RemovesAssignedRole(command.change_access(), access_before));
  const bool trims =
      command.has_maintain_history() && model.history().status().floor > before.floor;
  const bool too_large = before.max_bytes != 0 && before.bytes > before.max_bytes;
  reached.Count("the time limit raises the floor", trims && !too_large);
  reached.Count("the size limit raises the floor", trims && too_large);
  reached.Count("history is switched off", before.enabled && !model.history().status().enabled);
  reached.Count("a lease expires with keys",
                command.has_expire_leases() && model.keys().size() < keys);
  const bool deletes_by_name =
      model.feature_version() >= storage::feature::kAllowances && model.keys().size() < keys;
  reached.Count("a named key expires", deletes_by_name && command.expire().keys_size() > 0);
  reached.Count("a named lease expires", deletes_by_name && command.expire_leases().id_size() > 0);
  wire::WriteResult result;
  ASSERT_TRUE(result.ParseFromString(answer.result));
  reached.Count("a lease is revoked with keys", command.has_revoke_lease() && result.deleted() > 0);
  if (command.has_range_transaction()) {
    CountRangeParts(command.range_transaction(), result.range_transaction(), reached);
  }
}

TEST(Generator, ReachesEveryCommandAndMostOutcomes) {
  Reached reached;
  StateModel model;
  CommandGenerator generator(1, model);
  for (raft::Index index = 1; index <= 60'000; ++index) Step(generator.Next(index), model, reached);
  for (std::uint32_t field = 1; field < 128; ++field) {
    const std::uint32_t tag = field << 3 | 2;
    const std::string empty_field = {static_cast<char>(tag | 0x80), static_cast<char>(tag >> 7), 0};
    wire::Command command;
    if (!command.ParseFromString(empty_field) || command.operation_case() == 0) continue;
    EXPECT_TRUE(reached.executed.contains(command.operation_case())) << "field " << field;
  }
  // These need thousands of sessions, users or leases. Unit tests cover them.
  const std::set<Outcome> limits = {Outcome::kTooManyPending, Outcome::kTooManySessions,
                                    Outcome::kTooManyUsers,   Outcome::kUserSessionLimit,
                                    Outcome::kTooManyLeases,  Outcome::kTooManyPrefixes};
  for (int number = 0; number <= static_cast<int>(storage::kLastOutcome); ++number) {
    const auto outcome = static_cast<Outcome>(number);
    EXPECT_TRUE(reached.outcomes.contains(outcome) || limits.contains(outcome)) << number;
  }
  for (const auto& [situation, count] : reached.situations) EXPECT_GT(count, 3) << situation;
  EXPECT_GT(reached.situations["a guarded write"], 10);
  EXPECT_TRUE(reached.situations.contains("a guard's revision matches"));
}

}  // namespace
}  // namespace quorate::property::generator_test
