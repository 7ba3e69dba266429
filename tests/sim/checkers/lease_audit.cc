#include "tests/sim/checkers/lease_audit.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/assert.h"
#include "storage/state/commands/leases/lease_page.h"
#include "tests/sim/checkers/expiry_audit.h"
#include "tests/sim/state/model_keys.h"

namespace quorate::sim {
namespace {

// Simulated leases are few, so they fit into one page.
std::map<std::uint64_t, wire::LeasePage::Lease> ListLeases(const ModelState& state) {
  const wire::LeaseRequest request;
  wire::LeasePage page;
  const auto outcome = storage::ReadLeasePage(
      ModelView(state), {.request = request, .clock_us = ClockOf(state)}, page);
  QUORATE_ASSERT(outcome && page.next_id() == 0, "all leases can be listed at once");
  std::map<std::uint64_t, wire::LeasePage::Lease> leases;
  for (const wire::LeasePage::Lease& lease : page.leases()) leases[lease.id()] = lease;
  return leases;
}

SimTime ToSimTime(std::uint64_t micros) {
  return SimTime{static_cast<std::int64_t>(micros)};
}

}  // namespace

LeaseAudit::LeaseAudit(const ModelState& first, SimTime now) {
  for (const auto& [id, lease] : ListLeases(first)) {
    live_[id] = {id, ToSimTime(lease.ttl_us()), now + ToSimTime(lease.remaining_us())};
  }
}

void LeaseAudit::Add(const AppliedEntry& step, const wire::Command& command,
                     const Records& before) {
  const bool ends = command.has_revoke_lease() || command.has_expire_leases();
  if (ends || command.has_grant_lease() || command.has_keep_lease()) {
    if (step.applied.outcome == storage::Outcome::kDone) Execute(step, command);
    const auto same_id = [](const auto& one, const auto& other) {
      return one.first == other.first;
    };
    if (!std::ranges::equal(ListLeases(step.state), live_, same_id)) {
      Violate("leases-follow-the-log",
              "other leases than expected exist after entry " + std::to_string(step.entry.index));
    }
  }
  CheckKeys(step, ends ? before : step.state.data);
}

void LeaseAudit::Execute(const AppliedEntry& step, const wire::Command& command) {
  const raft::Index index = step.entry.index;
  if (command.has_grant_lease()) {
    wire::WriteResult result;
    const bool parsed = result.ParseFromString(step.applied.result);
    QUORATE_ASSERT(parsed && !live_.contains(result.lease()), "a grant returns an unused id");
    live_[result.lease()] = {.id = result.lease(),
                             .ttl = ToSimTime(command.grant_lease().ttl_us()),
                             .renewals = {index}};
  } else if (command.has_keep_lease()) {
    live_[command.keep_lease().id()].renewals.push_back(index);
  } else if (command.has_revoke_lease()) {
    live_.erase(command.revoke_lease().id());
  } else {
    const auto remaining = ListLeases(step.state);
    for (auto& [id, lease] : live_) {
      if (remaining.contains(id)) continue;
      const auto& named = command.expire_leases().id();
      if (!named.empty() && std::count(named.begin(), named.end(), id) == 0) {
        Violate("leases-follow-the-log",
                "entry " + std::to_string(index) + " ends a lease that it does not name");
      }
      lease.expired_at = index;
      expired_.push_back(lease);
    }
    std::erase_if(live_, [](const auto& lease) { return lease.second.expired_at != 0; });
  }
}

// Of the keys in `before`, exactly those without a lease or with a live one must remain.
void LeaseAudit::CheckKeys(const AppliedEntry& step, const Records& before) const {
  for (const auto& [key, record] : before) {
    const bool stays = record.lease == 0 || live_.contains(record.lease);
    if (stays == step.state.data.contains(key)) continue;
    Violate("keys-end-with-their-lease", key + (stays ? " is gone" : " outlives its lease") +
                                             " after entry " + std::to_string(step.entry.index));
  }
}

void LeaseAudit::CheckNotEarly(const Invariants& log) const {
  for (const Lease& lease : expired_) {
    SimTime not_before = lease.not_before;
    for (const raft::Index index : lease.renewals) {
      const auto sent = sent_.find(index);
      if (sent != sent_.end()) not_before = std::max(not_before, sent->second + lease.ttl);
    }
    if (log.CommittedBy(not_before - SimTime{1}) < lease.expired_at) continue;
    Violate("leases-never-end-early", "lease " + std::to_string(lease.id) + " expired at index " +
                                          std::to_string(lease.expired_at) +
                                          ", which was committed before " +
                                          std::to_string(not_before.count()) + " us");
  }
}

}  // namespace quorate::sim
