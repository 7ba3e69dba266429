#include "storage/state/commands/leases/lease_page.h"

#include <algorithm>
#include <cstddef>
#include <limits>
#include <memory>
#include <string>
#include <vector>

#include "storage/state/commands/leases/lease_access.h"
#include "storage/state/commands/leases/lease_rows.h"
#include "storage/state/ranges/attached_key_window.h"

namespace quorate::storage {
namespace {

// A page ends when it has examined this much, whether or not the user may see it.
constexpr std::size_t kLeasePageRows = 1'000;
constexpr std::size_t kLeasePageBytes = 1 << 20;

bool FillsLeasePage(const VisitBudget& examined) {
  return examined.keys() >= kLeasePageRows || examined.bytes() >= kLeasePageBytes;
}

void AddLease(const Lease& lease, std::uint64_t clock_us, wire::LeasePage& page) {
  wire::LeasePage::Lease& added = *page.add_leases();
  added.set_id(lease.id);
  added.set_ttl_us(lease.ttl_us);
  const std::uint64_t remaining_us = std::max(lease.deadline_us, clock_us) - clock_us;
  added.set_remaining_us(std::min(remaining_us, lease.ttl_us));
  added.set_owner(lease.owner);
}

Status ListLeases(const ReadableState& state, const LeaseQuery& query, wire::LeasePage& page) {
  std::uint64_t last_id = query.request.after_id();
  if (last_id == std::numeric_limits<std::uint64_t>::max()) return {};
  const Result<std::unique_ptr<Cursor>> opened = lease_rows::HeadsFrom(state, last_id + 1);
  if (!opened) return Forward(opened);
  Cursor& heads = **opened;
  VisitBudget examined;
  LeaseAccess access(state, {query.access, query.user, query.features}, examined);
  for (; heads.Valid() && !FillsLeasePage(examined); heads.Next()) {
    const Result<Lease> lease = lease_rows::HeadAt(heads);
    if (!lease) return Forward(lease);
    last_id = lease->id;
    examined.Spend(heads.stored().size());
    if (lease->ended) continue;
    const Result<Refusal> use = RefusalOf(access.CheckUse(*lease));
    if (!use) return Forward(use);
    if (use->outcome == Outcome::kDone) AddLease(*lease, query.clock_us, page);
  }
  if (heads.Valid()) page.set_next_id(last_id);
  return heads.status();
}

// Only `readable` keys are examined, so next_key reveals no other key.
Status ListLeaseKeys(const ReadableState& state, const wire::LeaseRequest& request,
                     const UserKeys& readable, wire::LeasePage& page) {
  std::string last_key = request.after_key();
  const Result<std::unique_ptr<Cursor>> opened =
      lease_rows::KeysFrom(state, request.id(), last_key + '\0');
  if (!opened) return Forward(opened);
  Cursor& rows = **opened;
  VisitBudget examined;
  AttachedKeyWindow window(state, lease_rows::Key);
  while (rows.Valid()) {
    const KeySet::Span* const span = readable.FindFrom(lease_rows::KeyAt(rows));
    if (span == nullptr) break;
    if (lease_rows::KeyAt(rows) < span->first) {
      rows.Seek(lease_rows::Key(request.id(), span->first));
      continue;
    }
    if (FillsLeasePage(examined)) {
      page.set_next_key(last_key);
      return {};
    }
    last_key = lease_rows::KeyAt(rows);
    const auto head = window.Read(request.id(), last_key, [&] {
      return ReadAttached(state, request.id(), last_key, examined);
    });
    if (!head) return Forward(head);
    if (head->has_value()) page.add_keys(last_key);
    rows.Next();
  }
  return rows.status();
}

// A user who may read some key sees the TTL of any lease, but only its users see the owner.
Checked<> DescribeLease(const ReadableState& state, const LeaseQuery& query,
                        wire::LeasePage& page) {
  VisitBudget budget;
  LeaseAccess access(state, {query.access, query.user, query.features}, budget);
  Checked<Lease> lease = access.FindLive(query.request.id());
  if (!lease) return Forward(lease);
  const AccessPolicy unenforced;
  const AccessPolicy& policy = query.access != nullptr ? *query.access : unenforced;
  const UserKeys readable(policy.grants(), query.user, Permission::kRead);
  if (Checked<> use = access.CheckUse(*lease); !use) {
    if (readable.empty() || !RefusalOf(use)) return use;
    lease->owner.clear();
  }
  AddLease(*lease, query.clock_us, page);
  if (!query.request.with_keys()) return {};
  QUORATE_RETURN_IF_ERROR(ListLeaseKeys(state, query.request, readable, page));
  return {};
}

}  // namespace

Result<Outcome> ReadLeasePage(const ReadableState& state, const LeaseQuery& query,
                              wire::LeasePage& page) {
  if (query.request.id() == 0) {
    QUORATE_RETURN_IF_ERROR(ListLeases(state, query, page));
    return Outcome::kDone;
  }
  const Result<Refusal> refusal = RefusalOf(DescribeLease(state, query, page));
  if (!refusal) return Forward(refusal);
  // A permission that cannot be proved within the visit limits is not granted.
  return refusal->outcome == Outcome::kTooMuchVisited ? Outcome::kDenied : refusal->outcome;
}

}  // namespace quorate::storage
