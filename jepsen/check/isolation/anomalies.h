// jepsen/check/isolation: finds transaction anomalies and names them as Adya and Elle do (G0, G1a,
// G2 and so on). This takes about linear time, whereas the search for a serial order is
// exponential in the worst case. Reading order:
//
//   dependencies.h  builds the dependency graph of the transactions
//   cycles.h        finds a short cycle in it
//   anomalies.h     classifies and describes the cycle
//
// If there is no cycle, serial_order.h searches for an order, with the versions that read_sources.h
// finds. serializability.h builds the graph of transactions with range reads.
#pragma once

#include <optional>

#include "jepsen/check/history/history.h"
#include "jepsen/check/isolation/dependencies.h"
#include "jepsen/check/report/report.h"

namespace quorate::check {

// Returns the simplest anomaly. Nullopt does not prove that the history is valid: the
// search for an order must decide.
std::optional<Violation> FindAnomaly(const History& history);
std::optional<Violation> FindAnomaly(const History& history, const DependencyGraph& graph);

}  // namespace quorate::check
