// Finds leases on behalf of a user, and applies the permission rules that depend on their keys.
//
// lease_rights.h says when a user may use a lease. Revoking it deletes its keys, so that also needs
// write permission on all of them, even for the owner.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "storage/state/commands/leases/lease_rights.h"
#include "storage/state/commands/leases/lease_rows.h"
#include "storage/state/ranges/visit_budget.h"

namespace quorate::storage {

// Serves one command or request. Its functions may refuse with kLeaseNotFound, kDenied or
// kTooMuchVisited.
class LeaseAccess {
 public:
  LeaseAccess(const ReadableState& state, LeaseRights rights, VisitBudget& budget)
      : state_(state), rights_(std::move(rights)), budget_(budget) {}

  bool restricted() const { return rights_.restricted(); }

  // Checks no permission.
  Checked<Lease> FindLive(std::uint64_t id) const;
  Checked<Lease> FindToUse(std::uint64_t id);
  Checked<Lease> FindToRevoke(std::uint64_t id);
  Checked<> CheckUse(const Lease& lease);
  // Checks each lease only once, but every key. An id of 0 means no lease, and passes.
  Checked<> CheckAttach(std::uint64_t id, std::string_view key);

 private:
  Checked<> CheckWritesAllKeys(const Lease& lease, LeaseUse use);

  const ReadableState& state_;
  LeaseRights rights_;
  VisitBudget& budget_;
  std::map<std::uint64_t, std::string> usable_owners_;  // by the id of a lease that has passed
};

// Reads and counts the record that a row of a lease names. Returns nullopt if the key is no longer
// attached to that lease. The caller checks the budget.
Result<std::optional<RecordHead>> ReadAttached(const ReadableState& state, std::uint64_t id,
                                               std::string_view key, VisitBudget& budget);

}  // namespace quorate::storage
