// One run of one seed: nodes, network, clients and faults on one virtual clock, then the verdict.
//
// This folder is the deterministic simulator (README.md). Read main.cc, runner.h and this file,
// then the folders, each starting with the header named here:
//   runtime/event_queue.h           virtual time, random numbers, the trace
//   plan/plan.h                     what a seed chooses; crash points, injected bugs, shrinking
//   disk/virtual_disk.h             a disk that loses unsynced data
//   state/model_state_machine.h     the state machine without RocksDB
//   node/node.h                     a machine that runs the real replica; the network
//   clients/clients.h               workloads, and the audits of sessions and watches
//   faults/faults.h                 faults, data loss, membership changes
//   checkers/invariants.h           safety checks
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "raft/injected_bugs.h"
#include "tests/sim/clients/clients.h"
#include "tests/sim/clients/history_audit.h"
#include "tests/sim/clients/history_client.h"
#include "tests/sim/runtime/event_queue.h"
#include "tests/sim/faults/faults.h"
#include "tests/sim/checkers/invariants.h"
#include "tests/sim/checkers/latency_limits.h"
#include "tests/sim/node/network.h"
#include "tests/sim/node/node.h"
#include "tests/sim/faults/operator.h"
#include "tests/sim/plan/plan.h"
#include "tests/sim/clients/session_audit.h"
#include "tests/sim/clients/session_clients.h"
#include "tests/sim/runtime/trace.h"
#include "tests/sim/clients/watch_audit.h"

namespace quorate::sim {

struct Outcome {
  std::optional<Violation> violation;
  // A promise was broken, after a disk had become an older image of itself and left no evidence of
  // that on the nodes that were up. No node can know; the run ends there.
  bool forgotten_unseen = false;
  std::uint64_t trace_hash = 0;
  std::uint64_t events = 0;
  std::size_t operations = 0;  // that clients ended
  std::size_t writes = 0;      // acknowledged
  std::size_t strong_reads = 0;
  std::uint64_t certificates = 0;     // checked against the truth
  std::uint64_t refusals = 0;         // of reads; likewise
  std::uint64_t session_answers = 0;  // that were audited
  std::uint64_t repeated_answers = 0;
  std::uint64_t expired_sessions = 0;
  std::uint64_t expired_keys = 0;
  std::uint64_t changes = 0;  // of members
  std::uint64_t watched = 0;  // changes that watchers saw
  HistoryCounts history;
  raft::Index committed = 0;
  raft::Term terms = 0;  // the highest term reached
  CrashCounts crash_counts{};
  DiskCounts disks{};  // of all nodes
};

class World {
 public:
  // `trace` may be null.
  World(const Plan& plan, std::ostream* trace);

  // Never throws for what the code under test does: a failed assertion is an outcome too.
  Outcome Run();

 private:
  struct TimedRead {
    server::ReadNeed need;
    SimTime limit;
  };

  void RunUntil(SimTime limit);
  // Runs until `reached` or for at most `limit`, looking every few milliseconds.
  bool RunUntil(const std::function<bool()>& reached, SimTime limit);
  void BootstrapAtOldVersion();
  void RunFaultyPart();
  void Heal();
  void Converge();
  // Too many disks are gone: the cluster must stand still rather than forget.
  void StandStill();
  void LoseLeaderOnSlowDisks();
  void CatchUpBesideWrites();
  void GoOnWithBareMajority();
  bool Converged() const;
  std::string WhyNotConverged() const;
  // A write through each node, and a read of every level on it.
  void Probe();
  void ProbeOne(raft::NodeId id, OperationKind kind, const server::ReadNeed& need,
                const char* what);
  SimTime FreshWithin() const;
  void CheckAges();
  bool AgesStayWithin(SimTime limit, SimTime span);
  void CheckSteadyAges();
  // With a stable leader, the longest time between a deadline and its expiry on all nodes.
  SimTime ExpiryDelay() const;
  void EndSessions();
  void EndKeys();
  void CheckSessions();
  void BeginHistory(const ModelState& backup);
  void LookAtWatches();
  void CheckHistory();
  // One that has committed an entry of its own term; kNoNode: there is none but `other`.
  raft::NodeId LeaderBut(raft::NodeId other) const;
  std::vector<LoggedWrite> CommittedWrites() const;
  void Count(const std::vector<Operation>& operations);
  bool RolledBackUnseen() const;
  Outcome Summary();

  // world_history.cc
  void AddHistoryClients();
  // True if `holds` is true for the state of every member.
  bool AllStates(const std::function<bool(const ModelStateMachine&)>& holds) const;
  void EndLeases();
  void EndHistory();

  // world_latency.cc
  void CheckLatencies();
  void DemoteLearners();
  void MoveLeader(raft::NodeId to);
  void TimeEveryLevel(const LatencyLimits& limits);
  void TimeReads(const char* level, const std::function<TimedRead(raft::NodeId)>& read_for);

  const Plan plan_;
  raft::ScopedInjectedBug injected_bug_;
  Random random_;
  EventQueue events_;
  Trace trace_;
  Invariants invariants_;
  FreshnessAudit audit_;
  Network network_;
  CrashPoints crash_points_;
  Environment environment_;
  Nodes nodes_;
  Workload workload_;
  std::map<std::string, Observed> first_;  // what the keys held when the present history began
  std::vector<std::unique_ptr<Client>> clients_;
  std::unique_ptr<Faults> faults_;
  std::optional<Operator> operator_;
  SessionAudit session_audit_;
  WatchAudit watch_audit_;
  std::vector<std::unique_ptr<SessionClient>> session_clients_;
  std::optional<HistoryAudit> history_audit_;
  std::vector<std::unique_ptr<HistoryClient>> history_clients_;
  Outcome outcome_;  // of histories that are over
};

}  // namespace quorate::sim
