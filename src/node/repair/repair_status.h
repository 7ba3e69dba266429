// What the repair of a corrupt database is doing, for `quorate doctor`.
#pragma once

#include <cstdint>
#include <string>

namespace quorate::server {

struct RepairStatus {
  enum class Step : std::uint8_t {
    kNeedsSource,  // an intact leader must supply a snapshot
    kNeedsSpace,
    kFetching,
    kReplaying,
    kRetrying,  // after `failure`
  };

  Step step = Step::kNeedsSource;
  std::uint64_t needed_bytes = 0;  // an estimate of the free space that the replacement needs
  std::string failure{};           // of the last rebuild, if it failed
};

}  // namespace quorate::server
