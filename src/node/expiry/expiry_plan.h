// Chooses what one round of expiry removes.
//
// It spares every key, lease and session whose permitted renewal reached this leader before its
// deadline and is still unanswered. The commands name what they remove, so a renewal that waits
// delays no other expiry. A round grows with the backlog, so expiry keeps up with the writes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "client/proto/wire.pb.h"
#include "src/node/expiry/damage_guard.h"
#include "src/node/host/renewal.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

struct HeldRenewal {
  Renewal renewal;
  std::uint64_t received_us = 0;  // on the cluster clock
};

struct ExpiryPlan {
  std::vector<wire::Command> commands{};  // without stamps
  bool more = false;                      // the next round should follow at once
  bool defers = false;                    // some work may be waiting for a repair
};

// For the applying thread. All rounds share `guard`.
ExpiryPlan PlanExpiry(storage::StateMachine& state, std::uint64_t clock_us,
                      const std::vector<HeldRenewal>& held, DamageGuard& guard);

}  // namespace quorate::server
