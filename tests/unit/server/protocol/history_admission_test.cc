// Tests how the commands for history, range transactions and leases are checked.
#include <gtest/gtest.h>

#include "client/proto/limits.h"
#include "client/proto/wire.pb.h"
#include "raft/types.h"
#include "src/server/metrics/rejections.h"
#include "src/server/protocol/command_traits.h"
#include "src/server/protocol/command_validation.h"
#include "src/server/protocol/database_growth.h"
#include "src/server/protocol/write_errors.h"

namespace quorate::server::history_admission_test {
namespace {

wire::Code CodeOf(const wire::Command& command) {
  const auto valid = ValidateCommand(command, command.SerializeAsString());
  return valid ? wire::OK : valid.error().code();
}

wire::RangeOperation& NestedOperation(wire::Command& command) {
  return *command.mutable_range_transaction()->add_otherwise()->mutable_transaction()->add_then();
}

TEST(HistoryAdmission, ChecksTheLimitsOfSettingsAndLeases) {
  wire::Command command;
  wire::ChangeHistory& change = *command.mutable_change_history();
  EXPECT_EQ(CodeOf(command), wire::INVALID);
  change.set_enable("");
  change.set_retention_us(0);
  EXPECT_EQ(CodeOf(command), wire::OK);
  change.set_retention_us(wire::kMinHistoryRetentionUs - 1);
  EXPECT_EQ(CodeOf(command), wire::INVALID);
  change.set_retention_us(wire::kMaxHistoryRetentionUs);
  change.set_max_bytes(wire::kMinHistoryBytes - 1);
  EXPECT_EQ(CodeOf(command), wire::INVALID);
  change.set_max_bytes(wire::kMinHistoryBytes);
  EXPECT_EQ(CodeOf(command), wire::OK);
  change.set_enable(std::string(wire::kMaxKeyBytes + 1, 'p'));
  EXPECT_EQ(CodeOf(command), wire::TOO_LARGE);
  change.set_disable(true);
  EXPECT_EQ(CodeOf(command), wire::INVALID);

  command.mutable_grant_lease()->set_ttl_us(wire::kMaxLeaseTtlUs);
  EXPECT_EQ(CodeOf(command), wire::OK);
  command.mutable_grant_lease()->set_ttl_us(wire::kMaxLeaseTtlUs + 1);
  EXPECT_EQ(CodeOf(command), wire::INVALID);
  command.mutable_revoke_lease();
  EXPECT_EQ(CodeOf(command), wire::INVALID);
  command.mutable_put()->set_key("k");
  command.mutable_put()->set_lease(7);
  EXPECT_EQ(CodeOf(command), wire::OK);
  command.mutable_put()->set_ttl_us(wire::kMinKeyTtlUs);
  EXPECT_EQ(CodeOf(command), wire::INVALID);
}

TEST(HistoryAdmission, AKeyMayBePutTwiceAndBlindly) {
  wire::Command command;
  wire::RangeTransaction& transaction = *command.mutable_range_transaction();
  for (int i = 0; i < 2; ++i) transaction.add_then()->mutable_put()->set_key("k");
  EXPECT_EQ(CodeOf(command), wire::OK);
  transaction.set_blind(true);
  EXPECT_EQ(CodeOf(command), wire::OK);
}

TEST(HistoryAdmission, ALimitOnDeletedBytesNeedsAWholeTransaction) {
  wire::Command command;
  wire::RangeTransaction& transaction = *command.mutable_range_transaction();
  transaction.set_max_deleted_bytes(1);
  EXPECT_EQ(CodeOf(command), wire::OK);
  transaction.add_then()->mutable_transaction()->set_max_deleted_bytes(1);
  EXPECT_EQ(CodeOf(command), wire::INVALID);
}

TEST(HistoryAdmission, ACommitOnlyKeyNeedsOneBranch) {
  wire::Command command;
  command.mutable_idempotency()->set_key("once");
  command.mutable_idempotency()->set_commit_only(true);
  command.mutable_put()->set_key("k");
  EXPECT_EQ(CodeOf(command), wire::INVALID);
  command.mutable_range_transaction();
  EXPECT_EQ(CodeOf(command), wire::OK);
  command.mutable_range_transaction()->add_otherwise()->mutable_put()->set_key("k");
  EXPECT_EQ(CodeOf(command), wire::INVALID);
}

TEST(HistoryAdmission, RejectsTheLeadersOwnCommands) {
  wire::Command command;
  command.mutable_maintain_history();
  EXPECT_EQ(CodeOf(command), wire::INVALID);
  command.mutable_expire_leases();
  EXPECT_EQ(CodeOf(command), wire::INVALID);
}

TEST(HistoryAdmission, FindsUnknownFieldsAtEveryDepth) {
  wire::Command command;
  wire::KeyRange& range = *NestedOperation(command).mutable_read()->mutable_range();
  range.set_first("k");
  EXPECT_EQ(CodeOf(command), wire::OK);
  EXPECT_EQ(FirstKey(command), "k");
  ASSERT_TRUE(range.MergeFromString("\x78\x01"));  // field 15
  EXPECT_EQ(CodeOf(command), wire::UNSUPPORTED);
  ASSERT_TRUE(command.mutable_keep_lease()->MergeFromString("\x08\x01\x78\x01"));
  EXPECT_EQ(CodeOf(command), wire::UNSUPPORTED);
}

TEST(HistoryAdmission, OnlyPutsAndGrantsGrowTheDatabase) {
  wire::Command command;
  NestedOperation(command).mutable_delete_();
  EXPECT_FALSE(MayGrowDatabase(command));
  NestedOperation(command).mutable_put();
  EXPECT_TRUE(MayGrowDatabase(command));
  command.mutable_grant_lease();
  EXPECT_TRUE(MayGrowDatabase(command));
  command.mutable_compare_and_set()->set_expected_value("same");
  command.mutable_compare_and_set()->set_lease(1);
  EXPECT_TRUE(MayGrowDatabase(command));
}

TEST(HistoryAdmission, AKeepAliveInASessionKeepsItsPlace) {
  wire::Command command;
  command.mutable_keep_lease();
  EXPECT_TRUE(IsKeepAlive(command));
  command.mutable_session();
  EXPECT_FALSE(IsKeepAlive(command));
}

TEST(HistoryAdmission, ErrorsAreCountedUnderTheirCause) {
  const auto cause = [](const wire::Command& command, storage::Outcome outcome,
                        std::uint64_t have) {
    Request request;
    request.operation = OperationOf(command);
    storage::Applied applied;
    applied.outcome = outcome;
    applied.have = have;
    return CauseOf(WriteError(applied, request, {}));
  };
  using enum storage::Outcome;
  wire::Command command;
  command.mutable_grant_lease();
  EXPECT_EQ(cause(command, kTooManyLeases, wire::kMaxLeases), RejectionCause::kLeases);
  EXPECT_EQ(cause(command, kTooManyLeases, wire::kMaxLeasesPerUser), RejectionCause::kQuota);
  command.mutable_range_transaction();
  EXPECT_EQ(cause(command, kCompacted, 5), RejectionCause::kCompacted);
  command.mutable_compact_history();
  EXPECT_EQ(cause(command, kCompacted, 5), std::nullopt);
}

}  // namespace
}  // namespace quorate::server::history_admission_test
