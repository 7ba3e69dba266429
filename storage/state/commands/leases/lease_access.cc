#include "storage/state/commands/leases/lease_access.h"

#include <memory>
#include <string>
#include <utility>

namespace quorate::storage {

Checked<Lease> LeaseAccess::FindLive(std::uint64_t id) const {
  Result<std::optional<Lease>> found = lease_rows::Find(state_, id);
  if (!found) return Forward(found);
  std::optional<Lease>& lease = *found;
  if (!lease || lease->ended) return Refuse(Outcome::kLeaseNotFound, id);
  return std::move(*lease);
}

Checked<Lease> LeaseAccess::FindToUse(std::uint64_t id) {
  Checked<Lease> lease = FindLive(id);
  if (lease) QUORATE_RETURN_IF_ERROR(CheckUse(*lease));
  return lease;
}

Checked<Lease> LeaseAccess::FindToRevoke(std::uint64_t id) {
  Checked<Lease> lease = FindLive(id);
  if (lease && restricted()) {
    QUORATE_RETURN_IF_ERROR(CheckWritesAllKeys(*lease, rights_.UseOf(lease->owner)));
  }
  return lease;
}

Checked<> LeaseAccess::CheckUse(const Lease& lease) {
  const LeaseUse use = rights_.UseOf(lease.owner);
  return use == LeaseUse::kAlways ? Checked<>() : CheckWritesAllKeys(lease, use);
}

Checked<> LeaseAccess::CheckAttach(std::uint64_t id, std::string_view key) {
  if (id == 0) return {};
  auto usable = usable_owners_.find(id);
  if (usable == usable_owners_.end()) {
    Checked<Lease> lease = FindToUse(id);
    if (!lease) return Forward(lease);
    usable = usable_owners_.emplace(id, std::move(lease->owner)).first;
  }
  if (!rights_.MayHoldKey(usable->second, key)) return Refuse(Outcome::kDenied);
  return {};
}

// One seek skips all keys in a granted span, so the work does not grow with their number.
Checked<> LeaseAccess::CheckWritesAllKeys(const Lease& lease, LeaseUse use) {
  if (use == LeaseUse::kNever) return Refuse(Outcome::kDenied);
  bool needs_key = use == LeaseUse::kIfHasKeysAllWritable;
  const Result<std::unique_ptr<Cursor>> opened = lease_rows::KeysFrom(state_, lease.id, {});
  if (!opened) return Forward(opened);
  Cursor& rows = **opened;
  while (rows.Valid()) {
    const std::string_view key = lease_rows::KeyAt(rows);
    const KeySet::Span* const granted = rights_.Writable().Find(key);
    if (granted && !needs_key) {
      budget_.Spend(key.size());
      if (granted->last.empty()) break;
      rows.Seek(lease_rows::Key(lease.id, granted->last));
    } else {
      const Result<std::optional<RecordHead>> head = ReadAttached(state_, lease.id, key, budget_);
      if (!head) return Forward(head);
      if (head->has_value() && !granted) return Refuse(Outcome::kDenied);
      needs_key = needs_key && !head->has_value();
      rows.Next();
    }
    QUORATE_RETURN_IF_ERROR(rows.status());
    QUORATE_RETURN_IF_ERROR(budget_.Check());
  }
  QUORATE_RETURN_IF_ERROR(rows.status());
  if (needs_key) return Refuse(Outcome::kDenied);
  return {};
}

Result<std::optional<RecordHead>> ReadAttached(const ReadableState& state, std::uint64_t id,
                                               std::string_view key, VisitBudget& budget) {
  const Result<std::optional<SharedRecord>> found = state.GetShared(key, /*with_value=*/false);
  if (!found) return Forward(found);
  const std::optional<SharedRecord>& record = *found;
  budget.Spend(key.size() + (record ? record->value_bytes : 0));
  if (!record || record->head.lease != id) return std::nullopt;
  return record->head;
}

}  // namespace quorate::storage
