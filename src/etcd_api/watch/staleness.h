// Decides when a watch stream ends because its data is stale. Clients such as kube-apiserver drop
// their watches on `no leader`, so that error needs a node that has really lost its leader. After
// any other UNAVAILABLE, they resume.
#pragma once

#include <chrono>
#include <optional>

#include "client/common/validation.h"
#include "src/etcd_api/rpc/node.h"
#include "src/etcd_api/rpc/status.h"
#include "src/etcd_api/watch/source.h"

namespace quorate::etcd_api::watch {

// A stream with the metadata `hasleader` ends when its data is this old and there is no leader.
inline constexpr std::chrono::milliseconds kLeaderBound{3000};
// It waits this long for a node that has a leader, but is too busy to deliver.
inline constexpr std::chrono::seconds kMaxStallWithLeader{15};

// Returns the staleness at which streams end, if --etcd-serializable sets one.
std::optional<std::chrono::milliseconds> SerializableBound(const Node& node);

class StalenessCheck {
 public:
  StalenessCheck(const Node& node, bool requires_leader, Clock::time_point now);

  // False if the stream never ends for this reason.
  bool enabled() const { return bound_.has_value(); }
  // Call it several times per second. The error ends the stream.
  Validation<Status> Check(Clock::time_point now, Clock::time_point fresh_at, bool lost_leader);

 private:
  const bool requires_leader_;
  const std::optional<std::chrono::milliseconds> bound_;
  Clock::time_point checked_at_;
  // The age of the data, without the time in which the port did not run and could not renew it.
  Clock::duration age_{0};
};

}  // namespace quorate::etcd_api::watch
