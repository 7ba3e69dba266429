// Restarts, stalls and outages, reconstructed from the histories of all nodes. Times count back
// from the present on monotonic clocks, so clock skew does not affect them.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "src/diagnosis/diagnosis.h"
#include "src/diagnosis/node_history.h"

namespace quorate::diagnosis {

inline constexpr double kHistoryMs = 600'000;

// In milliseconds before the present, so `began` is the larger number.
struct Period {
  double began = 0;
  double ended = 0;
  bool at_least = false;  // it may have begun earlier, when nothing was recorded

  double length() const { return began - ended; }
  // Whether the periods overlap, or are at most `gap` apart.
  bool IsNear(const Period& other, double gap) const {
    return ended <= other.began + gap && other.ended <= began + gap;
  }
};

enum class StopCause : std::uint8_t { kUnknown, kShutdown, kCrash };

struct Stop {
  Period down;
  StopCause cause = StopCause::kUnknown;
};

// The stops after which the node started again, oldest first. They come from the node's own record,
// or from its peers if the node is down.
std::vector<Stop> RestartsOf(const Histories& nodes, const NodeHistory& node);
// The stop of a node that refuses connections, if a peer saw the node before.
std::optional<Stop> CurrentStopOf(const Histories& nodes, const NodeHistory& node);

// A single stall of this length is a problem. Shorter ones must be repeated.
inline constexpr double kLongStallMs = 1000;
// A stall remains a current finding for this long.
inline constexpr double kCurrentStallMs = 30'000;

struct Stall {
  Period period;
  bool starved = false;  // the process may have been waiting for a CPU
};

// The stalls of the node's event loop that ended within `period`, oldest first.
std::vector<Stall> StallsOf(const NodeHistory& node, const Period& period);
// Whether a long stall ended within the last `ms`. It distorts the statistics of the node's links.
bool StalledWithin(const NodeHistory& node, double ms);
// "stalled 7 times, for up to 280.0 ms". Empty if the stalls in `period` are harmless.
std::string DescribeStalls(const Histories& nodes, const NodeHistory& node, const Period& period);

// A period in which a leader's entries did not reach peers that answered its heartbeats.
struct ReplicationStall {
  Period period;
  std::set<std::uint64_t> peers;
  bool leader_gave_way = false;
  bool current = false;  // it continues, or its cause probably does
};

// The stalls in which `node` was the leader, oldest first.
std::vector<ReplicationStall> ReplicationStallsOf(const Histories& nodes, const NodeHistory& node);
Finding DescribeReplicationStall(const NodeHistory& node, const ReplicationStall& stall);

// The periods, oldest first, in which no leader had a majority. Omits ordinary elections, and an
// outage that continues.
std::vector<Period> EndedOutages(const Histories& nodes);

}  // namespace quorate::diagnosis
