// Tells the dead connections to one peer from slow ones. TCP's own timeout is not enough, because a
// proxy may acknowledge bytes that it never delivers. It does no I/O and reads no clock.
#pragma once

#include <cstdint>
#include <optional>

#include "raft/types.h"
#include "src/server/net/socket_stats.h"

namespace quorate::server {

// Peers are pinged, and links are judged, at this interval. Waits are counted in these ticks, so
// neither a pause of this process nor a jump of its clock makes a link look dead.
inline constexpr raft::Duration kLinkTick{250'000};

// The current connection of one lane.
struct LaneSample {
  bool open = false;
  std::uint64_t breaks = 0;        // the earlier connections of the lane
  std::uint64_t queued = 0;        // all bytes that were ever queued on the connection
  std::uint64_t acknowledged = 0;  // those of them that TCP has acknowledged
  SocketStats socket{};

  // Whether more is unacknowledged than fits into TCP's initial window.
  bool HasBacklog() const { return queued - acknowledged >= 16 << 10; }
};

// The peer's own count of the bytes that have arrived on the current connections.
struct ArrivedBytes {
  std::uint64_t append = 0;
  std::uint64_t snapshot = 0;
};

struct LinkSample {
  LaneSample control{};
  LaneSample append{};
  LaneSample snapshot{};
  std::uint64_t pongs = 0;
  ArrivedBytes arrived{};  // from the last pong
  raft::Duration round_trip{0};
};

// What happened to the entries and snapshots for a peer during one tick.
struct Delivery {
  std::uint64_t bytes = 0;
  bool blocked = false;  // the peer answers pings, but bytes are waiting and none arrived
  bool broke = false;    // a connection was lost, with whatever it carried
};

class LinkWatchdog {
 public:
  // A connection is dead after this long, plus a round trip, without progress. It equals the lanes'
  // TCP timeout, which allows three retransmissions.
  static constexpr raft::Duration kDeadAfter{2'000'000};

  // The lanes to dial again.
  struct Verdict {
    bool control = false;
    bool append = false;
    bool snapshot = false;
  };

  // Call it once per kLinkTick.
  Verdict Tick(const LinkSample& link);
  const Delivery& delivery() const { return delivery_; }

 private:
  // One of the two lanes that carry large messages.
  class Transfer {
   public:
    Delivery Tick(const LaneSample& lane, std::uint64_t arrived, bool peer_answers);
    raft::Duration blocked_for() const { return blocked_for_; }
    // Whether TCP has lately acknowledged a part of a backlog. That needs no pong.
    bool drains() const { return since_drained_ < kDeadAfter; }

   private:
    std::uint64_t breaks_ = 0;
    std::uint64_t arrived_ = 0;
    std::uint64_t queued_at_progress_ = 0;
    raft::Duration blocked_for_{0};
    std::uint64_t acknowledged_ = 0;
    raft::Duration since_drained_ = kDeadAfter;
  };

  Verdict JudgeSilence(const LinkSample& link);

  Transfer append_;
  Transfer snapshot_;
  Delivery delivery_;
  std::uint64_t pongs_ = 0;
  std::uint64_t control_breaks_ = 0;
  raft::Duration silence_{0};  // since the last pong, or since the control lane opened
  // Set once the silence has caused a trial connection: how long that has been open.
  std::optional<raft::Duration> trial_open_for_;
};

}  // namespace quorate::server
