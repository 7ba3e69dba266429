#include "src/server/protocol/required_feature.h"

#include <algorithm>

#include "client/proto/access_features.h"
#include "raft/types.h"
#include "src/server/protocol/command_traits.h"
#include "storage/state/ranges/range_shape.h"

namespace quorate::server {
namespace {

using wire::Command;

// Older releases cannot reopen a database in which a session has ended after this seq.
bool HasHighestSeq(const Command& command) {
  return command.session().seq() == ~std::uint64_t{0};
}

bool HasInclusiveComparison(const Command& command) {
  return std::ranges::any_of(command.transaction().compare(), [](const wire::Compare& compare) {
    return compare.relation() == wire::Compare::LESS_OR_EQUAL ||
           compare.relation() == wire::Compare::GREATER_OR_EQUAL;
  });
}

// The checks are in descending order of their versions.
RequiredFeature FeatureOfFields(const Command& command) {
  namespace feature = raft::feature;
  if (command.has_opening() && command.has_range_transaction()) {
    return {feature::kRangeOpenings, "an opening token with a range transaction"};
  }
  if (command.change_access().has_basis()) return {feature::kMixedWrites, "the basis of a change"};
  if (command.has_idempotency()) return {feature::kIdempotencyKeys, "an idempotency key"};
  if (wire::GrantsBackup(command.change_access())) {
    return {feature::kBackupRecords, "the backup permission"};
  }
  if (command.has_change_access() && wire::NeedsEtcdAccess(command.change_access())) {
    return {feature::kEtcdMigration, "a name, a password hash or a grant of this change"};
  }
  if (storage::NeedsRangeUpdates(command.range_transaction())) {
    return {feature::kRangeUpdates, "an operation or a comparison of this range transaction"};
  }
  if (command.compare_and_set().keep_ttl()) return {feature::kRangeUpdates, "keeping a TTL"};
  if (AttachesLease(command)) return {feature::kHistory, "a lease"};
  if (command.has_opening() || !command.close_session().token().empty()) {
    return {feature::kOpeningWrites, "an opening token"};
  }
  if (HasInclusiveComparison(command)) return {feature::kInclusiveComparisons, "<= or >="};
  if (HasHighestSeq(command)) return {feature::kSessionShares, "seq 2^64-1"};
  if (ChangesTtl(command)) return {feature::kKeyTtl, "a key TTL"};
  if (std::ranges::any_of(command.transaction().compare(), &wire::Compare::has_number)) {
    return {feature::kNumberComparisons, "a numeric comparison"};
  }
  return kAnyVersion;
}

}  // namespace

RequiredFeature RequiredFeatureOf(const Command& command) {
  const Operation* const operation = OperationOf(command);
  const RequiredFeature of_fields = FeatureOfFields(command);
  if (operation == nullptr || operation->feature.version < of_fields.version) return of_fields;
  return operation->feature;
}

}  // namespace quorate::server
