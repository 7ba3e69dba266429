// Finds acknowledged writes that the log no longer holds, even if no client reads their keys.
//
// Terms never decrease along a log. A later reply that shows a newer term at a lower index
// therefore comes from a log without the write.
#include <string>
#include <tuple>
#include <unordered_set>
#include <vector>

#include "jepsen/check/history/sentence.h"
#include "jepsen/check/invariants/findings.h"
#include "jepsen/check/invariants/index.h"
#include "jepsen/check/invariants/white_box.h"

namespace quorate::check {
namespace {

// For each slot, the latest reply with the newest term among all lower indexes.
std::vector<Position> NewestBelowEachSlot(const Index& index) {
  const auto rank = [&](Position position) {
    const Operation& op = index.operation(position);
    return std::tuple(op.certificate.entry_term, op.invoked);
  };
  const auto keep_newer = [&](Position& kept, Position other) {
    if (other != kNowhere && (kept == kNowhere || rank(other) > rank(kept))) kept = other;
  };
  std::vector<Position> newest(index.slot_count() + 1, kNowhere);
  for (const Position position : index.by_return()) {
    const std::uint64_t shown = ShownIndex(index.operation(position));
    if (shown != kAbsent) keep_newer(newest[index.Slot(shown) + 1], position);
  }
  for (std::size_t slot = 1; slot < newest.size(); ++slot) {
    keep_newer(newest[slot], newest[slot - 1]);
  }
  return newest;
}

std::string DescribeRollback(const History& history, const Operation& write,
                             const Operation& later) {
  const auto entry = [](const Operation& op) {
    return "entry " + std::to_string(ShownIndex(op)) + " of term " +
           std::to_string(op.certificate.entry_term);
  };
  return Called(history, write) + " was acknowledged as " + entry(write) +
         ", but the log was rolled back: " + Duration(later.invoked - write.returned) + " later, " +
         Called(history, later) + " showed " + entry(later);
}

}  // namespace

void CheckRollbacks(const Index& index, Findings& findings) {
  const Timed timed(findings, "exactly-once");
  const std::vector<Position> newest = NewestBelowEachSlot(index);
  std::unordered_set<Position> replaced;  // exactly_once.cc reports these
  for (const auto& pair : index.same_index()) replaced.insert(pair.first);
  for (const PlacedWrite& placed : index.writes()) {
    const Operation& write = index.operation(placed.operation);
    const Position witness = newest[index.Slot(placed.index)];
    if (placed.proven_by_read || write.certificate.entry_term == 0 || witness == kNowhere) continue;
    const Operation& later = index.operation(witness);
    const bool is_lost = later.certificate.entry_term > write.certificate.entry_term &&
                         later.invoked > write.returned;
    if (!is_lost || replaced.contains(placed.operation)) continue;
    const auto sentence = [&] { return DescribeRollback(index.history(), write, later); };
    findings.Violated("exactly-once", {witness, placed.operation}, sentence, kLostWrite);
  }
}

}  // namespace quorate::check
