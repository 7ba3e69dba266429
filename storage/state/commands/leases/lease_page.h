// Answers requests for the list of leases, and for one lease and its keys.
#pragma once

#include <cstdint>
#include <string_view>

#include "client/proto/wire.pb.h"
#include "storage/state/access/access_control.h"
#include "storage/state/commands/features.h"
#include "storage/state/readable_state.h"

namespace quorate::storage {

struct LeaseQuery {
  const wire::LeaseRequest& request;
  const AccessPolicy* access = nullptr;  // null: everything is allowed
  std::string_view user{};
  std::uint64_t clock_us = 0;  // the cluster clock, for remaining_us
  Features features{};
};

// Fills `page` with the leases and keys that the user may see. Returns kDone, or for a request with
// an id kLeaseNotFound or kDenied. The work is bounded, so a page may be empty and still have a
// continuation. It may read the disk.
Result<Outcome> ReadLeasePage(const ReadableState& state, const LeaseQuery& query,
                              wire::LeasePage& page);

}  // namespace quorate::storage
