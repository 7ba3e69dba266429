// Problems of the last ten minutes that have ended.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "src/diagnosis/diagnosis.h"

namespace quorate::diagnosis {

struct Incident {
  Kind kind;
  std::string description;        // what happened, without the times below
  std::set<std::uint64_t> nodes;  // the nodes at fault, if they are known
  Milliseconds ended_ago{0};      // how long before the histories were taken it ended
  Milliseconds began_ago{0};
  // Without the time between repeated restarts or stalls. It is 0 if it is unknown, or if the
  // incident is a single event.
  Milliseconds duration{0};
  bool at_least = false;  // its start was not recorded, so `duration` is a lower bound
};

// The most recent incident comes first.
std::vector<Incident> EndedIncidents(const Histories& nodes);

}  // namespace quorate::diagnosis
