// Leases: deadlines on the cluster clock that many keys and clients can share.
//
// A lease lives until a RevokeLease or ExpireLeases command ends it, so a keep-alive that arrives
// after the deadline but before that command still renews it. Its keys are deleted at one index if
// they fit the visit limits, and otherwise in further steps. If it has too many stale
// rows (lease_rows.h), earlier steps remove only those. Until the last step, the lease is not
// found, but its id is taken and it counts towards the limits.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "client/proto/wire.pb.h"
#include "storage/state/commands/leases/lease_rows.h"
#include "storage/state/key_space.h"
#include "storage/state/ranges/refusal.h"

namespace quorate::storage {

// The ids that a grant tries after its first choice, from feature::kBoundedWork on.
inline constexpr std::uint64_t kMaxLeaseIdProbes = 8;

struct LeaseRemoval;
struct MutationContext;

// Executes the lease commands. The leases themselves are only in rows (lease_rows.h). A restore
// keeps all those rows, and must keep the cluster clock unless empty(). Applier thread only.
class Leases {
 public:
  static constexpr std::string_view kRowPrefix = "lease/";

  // Must be called first, unless the state is empty.
  Status Load(const ReadableState& state);

  std::uint64_t live() const { return count_ - ending_; }
  std::uint64_t ending() const { return ending_; }  // ended, with keys that are not deleted yet
  bool empty() const { return count_ == 0; }
  // The number of leases whose expiry this instance has applied.
  std::uint64_t expired() const { return expired_; }
  std::uint64_t next_deadline_us() const { return next_deadline_us_; }
  // True if an ExpireLeases command has work to do at `clock_us`. It usually reads nothing.
  Result<bool> HasDue(std::uint64_t clock_us, const ReadableState& state);

  // Executes GrantLease, KeepLease, RevokeLease or ExpireLeases.
  Checked<> Execute(const wire::Command& command, const MutationContext& context,
                    wire::WriteResult& result);

 private:
  Checked<> Grant(const wire::Command& command, const MutationContext& context,
                  wire::WriteResult& result);
  Checked<> Keep(std::uint64_t id, const MutationContext& context, wire::WriteResult& result);
  Checked<> Revoke(std::uint64_t id, const MutationContext& context, wire::WriteResult& result);
  Result<std::vector<LeaseRemoval>> PlanExpiry(const MutationContext& context);
  Status Expire(const wire::ExpireLeases& command, const MutationContext& context);
  // Updates the lease's own rows after its keys have been deleted. Call WriteCount() afterwards.
  void End(const LeaseRemoval& removal, const MutationContext& context);
  void Store(const Lease& lease, KeySpace& rows);
  void WriteCount(KeySpace& rows) const;

  std::uint64_t count_ = 0;  // live and ending
  std::uint64_t ending_ = 0;
  std::uint64_t expired_ = 0;
  std::uint64_t next_deadline_us_ = 0;  // a lower bound on all deadlines
};

}  // namespace quorate::storage
