// Finds the lease renewals that the RenewalBatcher may hold, and what it must know about them.
#pragma once

#include <cstdint>
#include <optional>

#include "src/server/writes/renewal_batcher.h"

namespace quorate::server {

class Replica;
struct Request;

// Returns nullopt unless the renewal follows a schedule, and the lease is in memory and may be
// renewed without a check of its keys. For the event loop's thread.
std::optional<RenewalBatcher::Arrival> HoldableRenewal(const Request& request, std::uint64_t id,
                                                       const Replica& replica);

}  // namespace quorate::server
