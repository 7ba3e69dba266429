// Every constant of the core, with the reason for its value.
#pragma once

#include <cstddef>
#include <cstdint>

#include "raft/types.h"

namespace quorate::raft {

// When a follower polls the voters (polls.h).
enum class Polling { kWhereFaster, kAlways, kNever };

struct Options {
  // A heartbeat costs a few microseconds; 30 ms keeps followers' anchors fresh and idle CPU under 1
  // %.
  Duration heartbeat{30'000};
  // Elections start after a random time in [election, 2 * election) without a leader: sixteen
  // missed heartbeats, so that a scheduling hiccup deposes nobody, and a new leader within two
  // seconds of a crash.
  Duration election{500'000};
  // A read that waits for the leader asks again after this long or two round trips, whichever is
  // longer, then twice as long, and so on, each time under a fresh id: messages may be lost.
  Duration read_retry{100'000};
  // Reads that wait share the next round; while one is in flight the next starts no earlier than
  // this after it. Locally a round trip takes less, so that one round is in flight; far away, reads
  // wait no longer than this, or a 48th of the round trip.
  Duration round_spacing{1'000};
  // Likewise a few entries wait for a follower's answer to those before them, and go together; no
  // longer than this after those. Four times as long for a follower that no majority needs.
  Duration append_spacing{1'000};

  // One append message; at least one entry is always sent.
  std::size_t max_append_bytes = 512 << 10;
  // Handed over at once for one follower: a window of megabytes in one piece would keep whoever
  // sends it from all else. The rest is in the next Ready.
  std::size_t max_burst_bytes = 1 << 20;
  // Sent to one follower and not known to be durable there. Covers a disk sync's worth of writes at
  // full speed.
  std::size_t max_inflight_bytes = 8 << 20;
  // Appended and not yet applied here; over it, proposals are refused (never queued).
  std::size_t max_backlog_bytes = 64 << 20;
  // Durable entries kept in memory for followers that lag a little; older ones are fetched from
  // disk.
  std::size_t max_cached_bytes = 16 << 20;
  // Reads that wait for a round at the leader, and that a follower has asked the leader about; over
  // it, they are refused.
  std::size_t max_forwarded_reads = 4096;

  // As leader, answers reads without a round while voters have promised to elect nobody else
  // (lease.cc). All nodes promise, whatever this says.
  bool lease_reads = false;

  // A leader's first entry raises the cluster's feature version to this. Less only in tests, which
  // need a cluster below kFeatureVersion.
  std::uint32_t min_feature_version = kMinFeatureVersion;
  // If not 0, the cluster's feature version does not rise above it while this node is a member.
  std::uint32_t feature_hold = 0;

  // Only tests choose another value.
  Polling polling = Polling::kWhereFaster;
};

}  // namespace quorate::raft
