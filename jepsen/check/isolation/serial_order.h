// Searches for a strictly serial order of transactions whose reads each have one possible source.
//
// The search extends one order, and never stores states. It takes the remaining transaction that
// returned first, and follows what that must wait for until it can place a transaction. A
// transaction waits for:
// - those that returned before it began, and those whose writes it reads;
// - other writers of its keys that returned before a reader of its own write began;
// - the remaining readers of the versions that it would overwrite.
//
// So the only choice is the order of concurrent writes to a key, and the reads of a list leave
// none. A wrong choice ends in transactions that all wait for each other. The search then learns
// which orders of writes caused that, undoes the latest, and never combines them again. If the
// deadlock depends on no choice, the history is invalid.
//
// An unanswered transaction is placed only if another waits for it, so the others cost nothing.
#pragma once

#include <cstddef>
#include <optional>
#include <span>

#include "jepsen/check/history/history.h"
#include "jepsen/check/isolation/read_sources.h"
#include "jepsen/check/linearizability/linearizability.h"

namespace quorate::check {

struct SerialOrderResult {
  Verdict verdict = Verdict::kUnknown;
  std::size_t placements = 0;  // including those that were undone
  std::size_t deadlocks = 0;
  OrderConflict conflict;  // if invalid
};

// `operations` are the transactions of one object that did not fail. Returns nullopt if only the
// reads with several possible sources could be wrong, which Linearize() must then decide.
std::optional<SerialOrderResult> FindSerialOrder(History& history,
                                                 std::span<const Operation> operations,
                                                 const Budget& budget);

}  // namespace quorate::check
