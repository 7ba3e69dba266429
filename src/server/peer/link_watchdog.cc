#include "src/server/peer/link_watchdog.h"

#include <algorithm>
#include <utility>

namespace quorate::server {
namespace {

// A peer that resumes after a pause answers its pings within this time of a new handshake.
constexpr raft::Duration kTrialGrace = 3 * kLinkTick;

}  // namespace

LinkWatchdog::Verdict LinkWatchdog::Tick(const LinkSample& link) {
  // TCP has given the control lane up. It would notice the same fault on an idle lane much later.
  const bool timed_out =
      std::exchange(control_breaks_, link.control.breaks) != link.control.breaks &&
      silence_ >= kDeadAfter / 2;
  const bool answered = std::exchange(pongs_, link.pongs) != link.pongs;
  silence_ = answered || timed_out || !link.control.open ? raft::Duration(0) : silence_ + kLinkTick;
  // Jitter can move a pong into the next tick.
  const bool peer_answers = link.control.open && silence_ <= kLinkTick;

  const Delivery entries = append_.Tick(link.append, link.arrived.append, peer_answers);
  const Delivery chunks = snapshot_.Tick(link.snapshot, link.arrived.snapshot, peer_answers);
  const std::uint64_t bytes = entries.bytes + chunks.bytes;
  const bool cannot_connect = peer_answers && !link.append.open;
  delivery_ = {.bytes = bytes,
               .blocked = bytes == 0 && (entries.blocked || chunks.blocked || cannot_connect),
               .broke = entries.broke || chunks.broke};

  if (silence_ >= kDeadAfter + link.round_trip) return JudgeSilence(link);
  trial_open_for_.reset();
  if (timed_out) {
    return {.append = !entries.broke && !append_.drains(),
            .snapshot = !chunks.broke && !snapshot_.drains()};
  }
  return {.append = append_.blocked_for() >= kDeadAfter + link.round_trip,
          .snapshot = snapshot_.blocked_for() >= kDeadAfter + link.round_trip};
}

// A silent peer may be paused, or only its replies may be lost, and then the connections are worth
// keeping. The snapshot lane, which is usually idle, first shows that a new connection does better.
LinkWatchdog::Verdict LinkWatchdog::JudgeSilence(const LinkSample& link) {
  if (!trial_open_for_) {
    if (snapshot_.drains()) return {};
    trial_open_for_ = raft::Duration(0);
    return {.snapshot = true};
  }
  trial_open_for_ = link.snapshot.open ? *trial_open_for_ + kLinkTick : raft::Duration(0);
  if (*trial_open_for_ < kTrialGrace + link.round_trip) return {};
  silence_ = raft::Duration(0);
  return {.control = true, .append = !append_.drains()};
}

// The two ends count slightly different bytes, so only a change of `arrived` has a meaning. Bytes
// that are queued after one change must cause another.
Delivery LinkWatchdog::Transfer::Tick(const LaneSample& lane, std::uint64_t arrived,
                                      bool peer_answers) {
  const bool drained = std::exchange(acknowledged_, lane.acknowledged) < lane.acknowledged;
  since_drained_ = drained && lane.HasBacklog() ? raft::Duration(0) : since_drained_ + kLinkTick;
  const bool broke = std::exchange(breaks_, lane.breaks) != lane.breaks;
  const std::uint64_t before = std::exchange(arrived_, arrived);
  if (broke || !lane.open || arrived != before) {
    queued_at_progress_ = lane.queued;
    blocked_for_ = raft::Duration(0);
    return {.bytes = arrived - std::min(arrived, before), .broke = broke};
  }
  const bool waiting = lane.queued > std::min(queued_at_progress_, lane.acknowledged);
  if (!waiting || !peer_answers) return {};
  blocked_for_ += kLinkTick;
  return {.blocked = true};
}

}  // namespace quorate::server
