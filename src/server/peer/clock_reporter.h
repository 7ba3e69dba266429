// Logs how each peer's clocks relate to this node's, so that `quorate logs` can merge their logs.
#pragma once

#include <cstdint>
#include <map>

#include "raft/types.h"
#include "src/server/peer/peer_prober.h"

namespace quorate::server {

class Logger;

// A peer is logged once for each of its runs, and again when a clock changes. While the wall clocks
// disagree, the line is repeated after other lines, so that a part of the log is enough for a
// merge. Event loop thread only.
class ClockReporter {
 public:
  // Called once a second. It logs at most one line for each peer.
  void Sweep(const std::map<raft::NodeId, LinkStats>& links, raft::Time now, const Logger& log);

 private:
  struct Report {
    PeerClock clock;
    raft::Time at{0};
    // The logger's counts at that time.
    std::uint64_t ordinary_lines = 0;
    std::uint64_t files = 0;
  };

  static bool IsDue(const Report& last, const Report& next);

  std::map<raft::NodeId, Report> reports_;
};

}  // namespace quorate::server
