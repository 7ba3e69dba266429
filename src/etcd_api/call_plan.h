// Judges from an encoded request how much it may burden the cluster and the port.
#pragma once

#include <cstddef>
#include <expected>
#include <functional>
#include <string_view>

#include "src/etcd_api/rpc/status.h"
#include "src/gateway/sharing/lanes.h"

namespace quorate::etcd_api {

// True for the methods that may use the memory reserve, and are never queued: keep-alives, health
// checks and administration.
bool IsUrgentMethod(std::string_view method);

// Whether a read of these keys needs a quorum although it is serializable.
using NeedsQuorum = std::function<bool(std::string_view key, std::string_view range_end)>;

// `method` has one request. It fails only as CountParts() does, and the services find all other
// errors.
std::expected<gateway::CallPlan, Status> PlanRequest(std::string_view method,
                                                     std::string_view request,
                                                     const NeedsQuorum& needs_quorum = {});

}  // namespace quorate::etcd_api
