// Checks reads of the past, range transactions, durable watches and leases on every node, against
// its own copy of each state.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/proto/wire.pb.h"
#include "tests/sim/checkers/lease_audit.h"
#include "tests/sim/checkers/past_states.h"
#include "tests/sim/clients/clients.h"
#include "tests/sim/clients/durable_watcher.h"

namespace quorate::sim {

// How much the audit has checked.
struct HistoryCounts {
  std::uint64_t past_reads = 0;
  std::uint64_t restored_reads = 0;     // of those, in a restored cluster
  std::uint64_t first_state_reads = 0;  // as of index 1
  std::uint64_t events = 0;
  std::uint64_t transactions = 0;
  std::uint64_t conflicts = 0;
  std::uint64_t compacted = 0;  // transactions below the floor
  std::uint64_t retention_steps = 0;
  std::uint64_t expired_leases = 0;

  HistoryCounts& operator+=(const HistoryCounts& other);
};

class HistoryAudit {
 public:
  HistoryAudit(const Environment& environment, Random random);

  // A node has applied an entry.
  void OnApply(const AppliedEntry& step);
  // A client learned that the command which it sent at `sent` was executed at `index`.
  void OnAnswer(raft::Index index, SimTime sent);
  // Reads a past state at one of the nodes, and lets the watchers ask for a page.
  void Poll(const Nodes& nodes);
  // Checks the promises about true time. Call it at the end of each incarnation.
  void CheckTimes() const;
  void BeginIncarnation(const ModelState& backup);

  HistoryCounts counts() const;

 private:
  const Node* ChooseNode(const Nodes& nodes);
  void ReadPast(const Node& node);
  void CheckTransaction(const AppliedEntry& step, const wire::RangeTransaction& transaction);

  const Environment& env_;
  Random random_;
  PastStates past_;
  LeaseAudit leases_;
  std::vector<DurableWatcher> watchers_;
  HistoryCounts counts_;
};

}  // namespace quorate::sim
