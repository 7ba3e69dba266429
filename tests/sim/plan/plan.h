// What one seed chooses before the run begins.
//
// This folder plans a run. Read this file, then crash_points.h, controls.h and shrink.h.
//
// Reading order of this folder:
//   plan.h           the choices of one seed
//   regions.h        the distances between nodes
//   crash_points.h   the moments at which a node can crash
//   controls.h       injected bugs and their seed budgets
//   shrink.h         reduces a failing plan
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "raft/injected_bugs.h"
#include "raft/options.h"
#include "src/node/replica.h"
#include "tests/sim/plan/crash_points.h"
#include "tests/sim/runtime/regions.h"
#include "tests/sim/runtime/random.h"
#include "tests/sim/disk/virtual_disk.h"

namespace quorate::sim {

struct NetworkPlan {
  SimTime delay_min{50};
  SimTime delay_max{1'000};  // jitter: each message draws its own
  double loss = 0;
  double duplicate = 0;
  double straggle = 0;  // chance of a message that comes up to straggle_max late
  SimTime straggle_max{0};
  bool ordered_lanes = false;  // as TCP does: order within a lane, none between lanes
  Regions regions;

  // Of a message that does not straggle.
  SimTime longest_delay() const { return regions.round_trip_max / 2 + delay_max; }
};

struct ClientPlan {
  int count = 3;
  int keys = 4;
  std::size_t value_bytes_max = 200;
  SimTime think_mean{20'000};
  SimTime deadline{1'000'000};
  SimTime read_retry{100'000};
  double loss = 0;  // of requests and of replies
  double write_share = 0.5;
  double weak_share = 0.2;  // of reads: those of every level but strong
  int sessions = 1;         // clients that write in sessions (session_clients.h)
  SimTime session_ttl{1'000'000};
  double mortal_share = 0;  // of what they write: on keys with a time to live
};

inline constexpr SimTime kLongestLeaseTtl = Seconds(2);

// The clients that use history, range transactions and leases (history_client.h).
struct HistoryPlan {
  int clients = 0;
  std::string_view prefix;  // empty or "H"
  SimTime retention{0};     // 0: only compaction raises the floor
  SimTime think_mean{0};
};

enum class Fault {
  kKill,      // the process of one node dies
  kPowerCut,  // the machine of one node dies: what was not synced is lost or torn
  kPowerCutAll,
  kPause,     // one process stops for a while
  kShutdown,  // one node ends cleanly and starts again
  kIsolate,   // one node, both ways
  kIsolateLeader,
  kCutOneWay,        // one link, one direction
  kPartition,        // two halves
  kLeaderAndVictim,  // the leader reaches one slow-disk follower only; that follower hears
                     // everybody
  kHeal,             // all links
  kSlowDisk,
  kTransfer,      // the leader hands over
  kUnreachable,   // a connection breaks: a leader is told that messages were lost
  kWipe,          // a directory is replaced by an empty one, under the old id
  kDiskFull,      // one node's disk has next to no room for a while
  kWriteError,    // the next write on one node fails
  kSyncError,     // so does the next sync, and its pages are lost with the power
  kBitRot,        // a durable bit of one node flips while its machine is off
  kClockBack,     // one node's own clock, by up to an hour
  kAllDisksSlow,  // each sync of every disk takes about a second, for a while
  kWipePair,      // two directories are replaced by empty ones
  kRollBack,      // a disk becomes an older image of itself
  kRestore,       // all nodes begin anew from a backup
  kSuspendLeader,  // the leader is cut off and paused, and resumes with its clock set back
  kCount,
};
inline constexpr std::size_t kFaultCount = static_cast<std::size_t>(Fault::kCount);
const char* ToString(Fault fault);

struct FaultPlan {
  SimTime mean{400'000};          // between faults
  SimTime outage_max{2'000'000};  // until a node starts again
  SimTime pause_max{2'000'000};
  SimTime slow_disk_max{300'000};  // added to each sync
  SimTime disk_full_max{3'000'000};
  SimTime all_slow_max{10'000'000};  // how long
  std::uint64_t disk_room_max = 0;   // left on a full disk, in bytes
  std::array<std::uint32_t, kFaultCount> weights{};
};

// Bugs that live in the simulated world instead of the core, to test the checkers themselves.
enum class WorldControl {
  kNone,
  kLyingDisk,        // syncs do nothing
  kStaleRead,        // a strong read returns the value of an older moment
  kForgottenFlush,   // an eventual read after a restart may show an older state than before
  kWipedVoter,       // a replaced directory claims the uuid of the old one
  kNeedlessRefusal,  // a bounded read that could be served is refused
  kTornSnapshot,     // a snapshot is handed out without proof that it holds what it says
  kOldGreeting,      // who is not in the receiver's last configuration is not let in
  kWildClocks,       // the rates of clocks differ by far more than rho
  kOldReadClock,     // reads are judged by a reading of the clock from before they came
  kOldVoteClock,     // what leaders say is dated by one from before it came
};

// A fixed sequence of faults at the start of a run. faults/scripts.cc describes each one.
enum class Script {
  kNone,
  kLeaderWithLearner,
  kLeaderWithVoter,
  kFollowerBetweenLeaders,
  kUncommittedChange,
  kStalledInJoint,
  kReplacedBesideOldLeader,
  kRejoinedBesideOldMember,
  kLeaderDemotedAndKilled,
  kCount,
};

// Raises the chance of what a bug needs to show.
enum class Profile {
  kGeneral,
  kLeaderChanges,  // leaders lose touch often, with reads running
  kSlowTails,      // one follower's disk is slow while leaders change and its tail is rewritten
  kCrashes,        // power cuts, right after votes and acks
  kReordering,     // heartbeats overtake appends, leaders change
  kSnapshots,      // logs are cut at once, and followers are often too far behind for them
  kHistories,      // what was promised is forgotten: directories, clocks, the whole cluster
  kMembers,        // members come, go and are replaced
  kLeases,         // leaders are replaced as soon as it may be, with one voter between old and new
  kRegions,        // long, steady links, over which reads must meet their latency limits
  kScripts,        // each Script in turn
  kPastReads,      // history and the leases of keys, with snapshot installs and restores
};
inline constexpr std::array kProfiles = {
    Profile::kGeneral,   Profile::kLeaderChanges, Profile::kSlowTails,
    Profile::kCrashes,   Profile::kReordering,    Profile::kSnapshots,
    Profile::kHistories, Profile::kMembers,       Profile::kLeases,
    Profile::kRegions,   Profile::kScripts,       Profile::kPastReads};

struct Plan {
  std::uint64_t seed = 0;
  Profile profile = Profile::kGeneral;
  int nodes = 3;      // that found the cluster
  int newcomers = 0;  // machines that may join it later
  int learners = 0;   // of `nodes`: demoted before latencies are checked
  raft::Options raft;
  server::ReplicaOptions replica;  // but for `raft`
  std::uint64_t segment_bytes = 64 << 10;
  SimTime duration{0};                 // of the part with faults
  SimTime convergence_limit{0};        // after everything is healed
  SimTime flush_mean{500'000};         // between flushes of a state machine
  std::int64_t drift_ppm_max = 1'000;  // rho: what a clock may be wrong by
  double torn_snapshots = 0;           // chance that a checkpoint's position is newer than its data
  // Once all is healed the leader is lost while each sync takes about a second.
  bool slow_election = false;
  // Once all is healed a node that was away comes back while clients write, and snapshots take
  // longer than the log reaches back.
  bool slow_fetch = false;
  // The cluster is bootstrapped at this version, and is upgraded before clients and faults begin.
  std::uint32_t first_feature_version = raft::kFeatureVersion;
  SimTime change_mean{500'000};  // between changes of members
  Script script = Script::kNone;
  NetworkPlan network;
  DiskPlan disk;
  ClientPlan clients;
  HistoryPlan history;
  FaultPlan faults;
  CrashPlan crashes;
  raft::InjectedBug bug = raft::InjectedBug::kNone;
  WorldControl world_control = WorldControl::kNone;
};

// The profile of an ordinary seed: mostly kGeneral.
Profile ProfileOf(std::uint64_t seed);
const char* ToString(Profile profile);
// The profile's own choices. Injected bugs start from these.
Plan MakeBasePlan(std::uint64_t seed, Profile profile);
// The same, but some seeds also span regions, mix releases or use history.
Plan MakePlan(std::uint64_t seed, Profile profile);
// Makes nodes die at point `number` of AllCrashPoints() (modulo their count), and often otherwise.
void LetDieAt(std::size_t number, Plan& plan);
std::string Describe(const Plan& plan);

}  // namespace quorate::sim
