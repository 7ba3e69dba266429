#include "src/server/writes/scheduled_renewals.h"

#include "src/gateway/message/renewal_pattern.h"
#include "src/node/replica.h"
#include "src/server/protocol/request.h"
#include "storage/state/commands/leases/lease_rights.h"
#include "storage/state/commands/leases/lease_rows.h"
#include "storage/state/env/disk_reads.h"

namespace quorate::server {
namespace {

bool FollowsSchedule(const Request& request) {
  return request.client->memory->is_gateway() &&
         RenewalPattern::IsReportedAsScheduled(request.caller);
}

// An error is not reported here, because it recurs when the renewal is applied.
std::optional<storage::Lease> FindLeaseInMemory(const storage::StateMachine& state,
                                                std::uint64_t id) {
  const storage::NoWaiting memory_only;
  return storage::lease_rows::Find(*state.View(), id).value_or(std::nullopt);
}

}  // namespace

std::optional<RenewalBatcher::Arrival> HoldableRenewal(const Request& request, std::uint64_t id,
                                                       const Replica& replica) {
  if (!FollowsSchedule(request) || replica.core().role() != raft::Role::kLeader) {
    return std::nullopt;
  }
  const storage::StateMachine& state = replica.state();
  const std::optional<storage::Lease> lease = FindLeaseInMemory(state, id);
  const std::uint64_t clock_us = replica.ClusterClock();
  if (!lease || lease->ended || lease->deadline_us <= clock_us) return std::nullopt;
  const auto access = state.access();
  storage::LeaseRights rights(access.get(), request.client->user,
                              storage::Features(replica.core().configuration()));
  if (rights.UseOf(lease->owner) != storage::LeaseUse::kAlways) return std::nullopt;
  return RenewalBatcher::Arrival{.at = request.received,
                                 .timeout = request.deadline - request.received,
                                 .ttl = raft::Duration(lease->ttl_us),
                                 .left = raft::Duration(lease->deadline_us - clock_us)};
}

}  // namespace quorate::server
