// What a stopping node expects of the watches that their clients will resume shortly.
#pragma once

#include <cstdint>
#include <functional>

#include "quorate/read.h"

namespace quorate::etcd_api {

// The default expects every watch to be cancelled.
struct ResumeForecast {
  // The floor may have risen to this revision by the time a client reconnects.
  std::uint64_t floor = UINT64_MAX;
  // True if even a restart leaves this node sure that the range has not changed after the revision.
  std::function<bool(const Range&, std::uint64_t after)> is_unchanged =
      [](const Range& /*range*/, std::uint64_t /*after*/) { return false; };
};

}  // namespace quorate::etcd_api
