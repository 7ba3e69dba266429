#include "storage/state/commands/leases/leases.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <limits>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/situation.h"
#include "base/varint.h"
#include "client/proto/limits.h"
#include "raft/injected_bugs.h"
#include "storage/state/commands/execute_value.h"
#include "storage/state/commands/leases/lease_access.h"
#include "storage/state/ranges/attached_key_window.h"
#include "storage/state/ranges/record_run.h"
#include "storage/state/stored_record.h"

namespace quorate::storage {

// What one command deletes of a lease. It is read before anything changes.
struct LeaseRemoval {
  Lease lease;
  RecordRun rows{};                       // the record of a stale row has no lease
  bool keeps_keys = false;                // only the stale rows are deleted
  std::optional<std::string> next_key{};  // the first key that is left for a later command
};

namespace {

// These two decide what commands do, so they can never change.
constexpr std::uint64_t kFirstGeneratedLeaseId = std::uint64_t{1} << 62;
// Stale rows need no atomic removal, so expiry spreads them over several short commands.
constexpr std::size_t kStaleRowSteps = 8;

constexpr std::uint64_t kNoLeaseDeadline = std::numeric_limits<std::uint64_t>::max();

// Before feature::kBoundedWork: returns the first free id from `first` on, unless more than
// wire::kMaxVisitedKeys are taken.
Checked<std::uint64_t> FindFreeLeaseId(const ReadableState& state, std::uint64_t first) {
  const Result<std::unique_ptr<Cursor>> opened = lease_rows::HeadsFrom(state, first);
  if (!opened) return Forward(opened);
  Cursor& heads = **opened;
  std::uint64_t id = first;
  for (; heads.Valid() && heads.key() == lease_rows::Head(id); heads.Next(), ++id) {
    if (id - first == wire::kMaxVisitedKeys) return Refuse(Outcome::kLeaseExists, id);
  }
  QUORATE_RETURN_IF_ERROR(heads.status());
  return id;
}

// The ids come from SplitMix64. Its seed includes the clock, so that a user cannot take them all in
// advance. They stay below 2^63, because etcd's ids are signed.
Checked<std::uint64_t> ProbeLeaseIds(const MutationContext& context) {
  std::uint64_t seed = (context.index << 32) + context.clock_us;
  std::uint64_t id = 0;
  for (std::uint64_t probe = 0; probe < kMaxLeaseIdProbes; ++probe) {
    seed += 0x9e3779b97f4a7c15;
    std::uint64_t bits = (seed ^ (seed >> 30)) * 0xbf58476d1ce4e5b9;
    bits = (bits ^ (bits >> 27)) * 0x94d049bb133111eb;
    id = kFirstGeneratedLeaseId | ((bits ^ (bits >> 31)) >> 2);
    const Result<std::optional<Lease>> existing = lease_rows::Find(context.keys, id);
    if (!existing) return Forward(existing);
    if (!existing->has_value()) return id;
  }
  return Refuse(Outcome::kLeaseExists, id);
}

Checked<std::uint64_t> ChooseLeaseId(std::uint64_t requested, const MutationContext& context) {
  const std::uint64_t id = requested != 0 ? requested : kFirstGeneratedLeaseId + context.index;
  const Result<std::optional<Lease>> existing = lease_rows::Find(context.keys, id);
  if (!existing) return Forward(existing);
  if (!existing->has_value()) return id;
  if (requested != 0) return Refuse(Outcome::kLeaseExists, id);
  if (context.features.Has(feature::kBoundedWork)) return ProbeLeaseIds(context);
  return FindFreeLeaseId(context.keys, id);
}

Result<std::uint64_t> ReadOwnedLeases(const ReadableState& state, std::string_view owner) {
  if (owner.empty()) return 0;
  const Result<std::optional<std::string>> row = state.GetRow(lease_rows::Owner(owner));
  if (!row) return Forward(row);
  const std::optional<std::string>& stored = *row;
  if (!stored) return 0;
  std::string_view rest = *stored;
  const std::optional<std::uint64_t> count = TakeVarint(rest);
  if (!count) return FailForm();
  return *count;
}

void WriteOwnedLeases(std::string_view owner, std::uint64_t count, KeySpace& rows) {
  if (owner.empty()) return;
  if (count == 0) return rows.DeleteRow(lease_rows::Owner(owner));
  std::string stored;
  AppendVarint(stored, count);
  rows.PutRow(lease_rows::Owner(owner), stored);
}

// Updates each owner's row once, for the leases that are removed completely.
Status ReleaseOwnedLeases(std::span<const LeaseRemoval> removals, KeySpace& rows) {
  std::map<std::string_view, std::uint64_t> released;
  for (const LeaseRemoval& removal : removals) {
    if (!removal.next_key) ++released[removal.lease.owner];
  }
  for (const auto& [owner, count] : released) {
    const Result<std::uint64_t> owned = ReadOwnedLeases(rows, owner);
    if (!owned) return Forward(owned);
    WriteOwnedLeases(owner, *owned - count, rows);
  }
  return {};
}

// `rows` covers the lease's keys, and has not passed the first that is left.
Result<LeaseRemoval> PlanRemoval(Lease lease, Cursor& rows, AttachedKeyWindow& window,
                                 const MutationContext& context, VisitBudget& budget) {
  const std::string prefix = lease_rows::Key(lease.id, {});
  const std::string first = prefix + lease.next_key;
  if (rows.Valid() && rows.key() < first) rows.Seek(first);
  LeaseRemoval removal{std::move(lease)};
  std::optional<std::string> first_attached;
  for (; rows.Valid() && rows.key().starts_with(prefix); rows.Next()) {
    const std::string_view key = lease_rows::KeyAt(rows);
    const Result<std::optional<SharedRecord>> found =
        window.Read(removal.lease.id, key, [&] { return context.keys.Peek(key); });
    if (!found) return Forward(found);
    const std::optional<SharedRecord>& record = *found;
    const bool attached = record && record->head.lease == removal.lease.id;
    const bool outdated = !attached && context.features.Has(feature::kBoundedWork);
    const std::size_t bytes = key.size() + (record ? record->value_bytes : 0);
    if (!(outdated ? budget.SpendOutdated(1, bytes) : budget.Spend(bytes))) {
      removal.next_key = key;
      break;
    }
    if (record && attached) {
      removal.rows.Append(key, record->head, record->view());
      if (!first_attached) first_attached = key;
    } else {
      removal.rows.Append(key, {.mod_index = context.index}, {});
    }
  }
  QUORATE_RETURN_IF_ERROR(rows.status());
  removal.rows.ShrinkToFit();
  // The keys are left to a later step, in which they may all fit.
  removal.keeps_keys = budget.too_many_outdated();
  if (removal.keeps_keys && first_attached) removal.next_key = std::move(first_attached);
  return removal;
}

// Only the first lease may be left unfinished. A later one that does not fit waits for the next
// command, where its keys may fit into one step. Returns false in that case.
Result<bool> AddRemoval(Lease lease, Cursor& rows, AttachedKeyWindow& window,
                        const MutationContext& context, std::vector<LeaseRemoval>& removals) {
  Result<LeaseRemoval> removal =
      PlanRemoval(std::move(lease), rows, window, context, context.visits);
  if (!removal) return Forward(removal);
  if (removal->next_key && !removals.empty()) return false;
  removals.push_back(std::move(*removal));
  return true;
}

// A lease may have been renewed or revoked since the leader named it. A new cursor costs more than
// the rest of a removal, so each run of ascending IDs shares one.
Result<std::vector<LeaseRemoval>> PlanNamedExpiry(const wire::ExpireLeases& command,
                                                  const MutationContext& context) {
  context.visits.LimitOutdatedRows(context.limits.visited_keys / kStaleRowSteps);
  std::vector<LeaseRemoval> removals;
  std::set<std::uint64_t> seen;
  std::unique_ptr<Cursor> rows;
  const std::vector<std::uint64_t> ids(command.id().begin(), command.id().end());
  AttachedKeyWindow window(context.keys, lease_rows::Key, ids);
  ReadWindow heads;
  const auto touch_head = [&](std::size_t number) {
    return lease_rows::Find(context.keys.Uncounted(), ids[number]) ? sizeof(Lease) : 0;
  };
  auto run_end = ids.begin();
  for (auto next = run_end; next != ids.end() && context.visits.Check(); ++next) {
    const std::uint64_t id = *next;
    Result<std::optional<Lease>> found =
        heads.ReadInList(static_cast<std::size_t>(next - ids.begin()), ids.size(), touch_head,
                         [&] { return lease_rows::Find(context.keys, id); });
    if (!found) return Forward(found);
    std::optional<Lease>& lease = *found;
    if (!lease || lease->deadline_us > context.clock_us || !seen.insert(id).second) continue;
    QUORATE_SITUATION("lease-expired");
    if (next >= run_end) {
      run_end = std::is_sorted_until(next, ids.end());
      auto opened = lease_rows::KeysThrough(context.keys, id, lease->next_key, *std::prev(run_end));
      if (!opened) return Forward(opened);
      rows = std::move(*opened);
    }
    QUORATE_RETURN_IF_ERROR(AddRemoval(std::move(*lease), *rows, window, context, removals));
  }
  return removals;
}

// Returns the number of deleted keys.
std::uint64_t DeleteLeasedKeys(LeaseRemoval& removal, const MutationContext& context) {
  std::uint64_t deleted = 0;
  removal.rows.Consume([&](std::string_view key, const SharedRecord& record) {
    if (record.head.lease == 0)
      return context.keys.DeleteRow(lease_rows::Key(removal.lease.id, key));
    if (removal.keeps_keys) return;
    context.RemoveIndexRows(key, record.head);
    context.keys.DeleteRecord(key, record);
    ++deleted;
  });
  return deleted;
}

}  // namespace

Status Leases::Load(const ReadableState& state) {
  const Result<std::optional<std::string>> row = state.GetRow(lease_rows::kCount);
  if (!row) return Forward(row);
  count_ = ending_ = next_deadline_us_ = 0;
  const std::optional<std::string>& stored = *row;
  if (!stored) return {};
  std::string_view rest = *stored;
  const std::optional<std::uint64_t> count = TakeVarint(rest);
  const std::optional<std::uint64_t> ending = TakeVarint(rest);
  if (!count || !ending) return FailForm();
  count_ = *count;
  ending_ = *ending;
  return {};
}

// The search starts at next_deadline_us_, so that it does not skip the same tombstones each time.
Result<bool> Leases::HasDue(std::uint64_t clock_us, const ReadableState& state) {
  if (empty() || next_deadline_us_ > clock_us) return false;
  const Result<std::unique_ptr<Cursor>> opened = lease_rows::DueFrom(state, next_deadline_us_);
  if (!opened) return Forward(opened);
  const Cursor& due = **opened;
  QUORATE_RETURN_IF_ERROR(due.status());
  next_deadline_us_ = due.Valid() ? lease_rows::DueAt(due).deadline_us : kNoLeaseDeadline;
  return next_deadline_us_ <= clock_us;
}

Checked<> Leases::Execute(const wire::Command& command, const MutationContext& context,
                          wire::WriteResult& result) {
  if (command.has_grant_lease()) return Grant(command, context, result);
  if (command.has_keep_lease()) return Keep(command.keep_lease().id(), context, result);
  if (command.has_revoke_lease()) return Revoke(command.revoke_lease().id(), context, result);
  QUORATE_RETURN_IF_ERROR(Expire(command.expire_leases(), context));
  return {};
}

Checked<> Leases::Grant(const wire::Command& command, const MutationContext& context,
                        wire::WriteResult& result) {
  const std::uint64_t ttl_us = command.grant_lease().ttl_us();
  if (ttl_us < wire::kMinLeaseTtlUs || ttl_us > wire::kMaxLeaseTtlUs) {
    return Refuse(Outcome::kRejected);
  }
  const Checked<std::uint64_t> id = ChooseLeaseId(command.grant_lease().id(), context);
  if (!id) return Forward(id);
  if (count_ >= wire::kMaxLeases) return Refuse(Outcome::kTooManyLeases, wire::kMaxLeases);
  const Result<std::uint64_t> owned = ReadOwnedLeases(context.keys, command.user());
  if (!owned) return Forward(owned);
  if (*owned >= wire::kMaxLeasesPerUser && context.leases.restricted()) {
    return Refuse(Outcome::kTooManyLeases, wire::kMaxLeasesPerUser);
  }
  Store({*id, ttl_us, context.clock_us + ttl_us, /*ended=*/false, command.user()}, context.keys);
  WriteOwnedLeases(command.user(), *owned + 1, context.keys);
  ++count_;
  WriteCount(context.keys);
  result.set_lease(*id);
  result.set_ttl_us(ttl_us);
  return {};
}

Checked<> Leases::Keep(std::uint64_t id, const MutationContext& context,
                       wire::WriteResult& result) {
  Checked<Lease> lease = context.leases.FindToUse(id);
  if (!lease) return Forward(lease);
  result.set_ttl_us(lease->ttl_us);
  QUORATE_INJECTED_BUG(kLeaseEndsEarly) return {};
  context.keys.DeleteRow(lease_rows::Due(lease->deadline_us, id));
  lease->deadline_us = context.clock_us + lease->ttl_us;
  Store(*lease, context.keys);
  return {};
}

// The deletion has a budget of its own, so the number of steps does not depend on the user.
Checked<> Leases::Revoke(std::uint64_t id, const MutationContext& context,
                         wire::WriteResult& result) {
  Checked<Lease> lease = context.leases.FindToRevoke(id);
  if (!lease) return Forward(lease);
  VisitBudget budget(context.limits);
  auto rows = lease_rows::KeysFrom(context.keys, id, lease->next_key);
  if (!rows) return Forward(rows);
  AttachedKeyWindow window(context.keys, lease_rows::Key);
  Result<LeaseRemoval> removal = PlanRemoval(std::move(*lease), **rows, window, context, budget);
  if (!removal) return Forward(removal);
  rows->reset();  // a cursor must not outlive a write
  result.set_deleted(DeleteLeasedKeys(*removal, context));
  End(*removal, context);
  QUORATE_RETURN_IF_ERROR(ReleaseOwnedLeases({&*removal, 1}, context.keys));
  WriteCount(context.keys);
  return {};
}

Result<std::vector<LeaseRemoval>> Leases::PlanExpiry(const MutationContext& context) {
  const auto opened = lease_rows::DueFrom(context.keys, next_deadline_us_);
  if (!opened) return Forward(opened);
  Cursor& rows = **opened;
  std::vector<LeaseRemoval> removals;
  for (; rows.Valid() && removals.size() < context.limits.step_keys; rows.Next()) {
    const lease_rows::DueLease due = lease_rows::DueAt(rows);
    if (due.deadline_us > context.clock_us || !context.visits.Check()) break;
    Result<std::optional<Lease>> found = lease_rows::Find(context.keys, due.id);
    if (!found) return Forward(found);
    std::optional<Lease>& lease = *found;
    if (!lease) return FailForm();
    const auto keys = lease_rows::KeysFrom(context.keys, due.id, lease->next_key);
    if (!keys) return Forward(keys);
    AttachedKeyWindow window(context.keys, lease_rows::Key);
    const Result<bool> added = AddRemoval(std::move(*lease), **keys, window, context, removals);
    if (!added) return Forward(added);
    if (!*added) break;
  }
  QUORATE_RETURN_IF_ERROR(rows.status());
  next_deadline_us_ = rows.Valid() ? lease_rows::DueAt(rows).deadline_us : kNoLeaseDeadline;
  return removals;
}

Status Leases::Expire(const wire::ExpireLeases& command, const MutationContext& context) {
  const bool named = command.id_size() > 0 && context.features.Has(feature::kAllowances);
  Result<std::vector<LeaseRemoval>> removals =
      named ? PlanNamedExpiry(command, context) : PlanExpiry(context);
  if (!removals) return Forward(removals);
  QUORATE_RETURN_IF_ERROR(ReleaseOwnedLeases(*removals, context.keys));
  for (LeaseRemoval& removal : *removals) {
    if (!removal.lease.ended) ++expired_;
    DeleteLeasedKeys(removal, context);
    End(removal, context);
  }
  if (!removals->empty()) WriteCount(context.keys);
  // This only raises next_deadline_us_, so damage in the index must not fail the command.
  if (named) static_cast<void>(HasDue(context.clock_us, context.keys));
  return {};
}

// A lease that still has keys stays due, so that the leader proposes the next step.
void Leases::End(const LeaseRemoval& removal, const MutationContext& context) {
  Lease lease = removal.lease;
  context.keys.DeleteRow(lease_rows::Due(lease.deadline_us, lease.id));
  if (lease.ended) --ending_;
  if (removal.next_key) {
    lease.deadline_us = std::min(lease.deadline_us, context.clock_us);
    lease.ended = true;
    lease.next_key = *removal.next_key;
    ++ending_;
    return Store(lease, context.keys);
  }
  context.keys.DeleteRow(lease_rows::Head(lease.id));
  --count_;
}

void Leases::Store(const Lease& lease, KeySpace& rows) {
  rows.PutRow(lease_rows::Head(lease.id), lease_rows::Encode(lease));
  rows.PutRow(lease_rows::Due(lease.deadline_us, lease.id), {});
  next_deadline_us_ = std::min(next_deadline_us_, lease.deadline_us);
}

void Leases::WriteCount(KeySpace& rows) const {
  if (empty()) return rows.DeleteRow(lease_rows::kCount);
  std::string stored;
  AppendVarints(stored, count_, ending_);
  rows.PutRow(lease_rows::kCount, stored);
}

}  // namespace quorate::storage
