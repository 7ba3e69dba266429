// The latency breakdown of one request at the node that admitted it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "raft/types.h"
#include "src/node/write/timeline.h"

namespace quorate::server {

// The stages do not overlap, and add up to the request's total latency.
enum class Stage : std::uint8_t {
  kStall,    // the node stood still, perhaps before it had read the request
  kGateway,  // a call waits for its turn in the HTTP or etcd port
  kMemory,   // a request waits for memory for its reply
  kServe,    // the rest of a gateway's call, which includes its native requests
  kGlobal,   // a write of a global key, or one behind it, waits until its notice is old enough
  kQueue,    // a write waits to enter the log, behind others or during a leader transfer
  kSync,     // the write is synced to this node's disk
  kQuorum,   // after that, the write waits for a quorum to commit it
  kConfirm,  // a read waits for the leader to confirm its read index
  kApply,    // this node applies the write, or the entries that the read must see
  kRead,     // the database reads from disk
  kReply,    // the remaining time
};
inline constexpr std::size_t kStages = 12;
const char* ToString(Stage stage);

class Stages {
 public:
  raft::Duration& operator[](Stage stage) { return durations_[static_cast<std::size_t>(stage)]; }
  raft::Duration operator[](Stage stage) const {
    return durations_[static_cast<std::size_t>(stage)];
  }
  // Attributes the part of `total` that no stage accounts for to kReply.
  void Complete(raft::Duration total);
  // A stall during the request has lengthened the stage that it interrupted. This moves that much
  // of the longest stage to kStall.
  void MoveToStall(raft::Duration stalled);
  // The planned part of kGlobal is no delay, and does not count.
  Stage Longest() const;

  raft::Duration planned{0};  // the part of kGlobal that the cluster's setting requires

 private:
  std::array<raft::Duration, kStages> durations_{};
};

// The stay of a write at the NoticeGate, which begins with its arrival.
struct GlobalWait {
  raft::Time released{0};  // 0 if it was never held, and the maximum while it is held
  raft::Duration planned{0};
};

// Returns the stages of a write that arrived at `received`. An unfinished stage counts until `now`.
Stages StagesOf(const Milestones& milestones, raft::Time received, raft::Time now,
                const GlobalWait& global = {});

}  // namespace quorate::server
