// Decides which unanswered writes postpone an expiry. A delay that the cluster causes does so. A
// delay that the client causes does not, or a hung client would keep its locks.
#pragma once

#include <vector>

#include "src/node/host/renewal.h"

namespace quorate::server {

class RequestTracker;
struct PendingRequest;
struct ServiceLimits;

// True if a queued write must wait until its client has read more replies.
bool WaitsForReader(const PendingRequest& pending, const ServiceLimits& limits);

// Call it once for each round of expiry.
std::vector<Renewal> CollectHeldRenewals(RequestTracker& requests, const ServiceLimits& limits);

}  // namespace quorate::server
