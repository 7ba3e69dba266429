#include "src/server/peer/clock_reporter.h"

#include <chrono>

#include "src/server/util/logger.h"

namespace quorate::server {
namespace {

// Clocks that NTP keeps in step neither drift nor differ this much, so they cause no lines.
constexpr raft::Duration kMinLoggedClockChange = std::chrono::milliseconds(20);
constexpr raft::Duration kMinWarnedClockOffset = std::chrono::milliseconds(250);
// An excerpt of the log that is this long contains a measurement of each wrong clock.
constexpr raft::Duration kClockRepeatInterval = std::chrono::seconds(5);
// Two sweeps. A peer that has been silent for longer may have stopped.
constexpr raft::Duration kMaxPeerClockAge = std::chrono::seconds(2);

bool WallClocksDisagree(const PeerClock& clock) {
  return std::chrono::abs(clock.wall_difference) >= kMinWarnedClockOffset + clock.error;
}

bool HasClockChanged(const PeerClock& last, const PeerClock& next) {
  const raft::Duration noise = kMinLoggedClockChange + last.error + next.error;
  const bool more_exact = last.error > kMinLoggedClockChange + 2 * next.error;
  return next.run != last.run || more_exact ||
         std::chrono::abs(next.wall_difference - last.wall_difference) > noise ||
         std::chrono::abs(next.uptime_difference - last.uptime_difference) > noise;
}

// tools/trace/log_line.cc parses the message and the fields, in this order.
void LogPeerClock(raft::NodeId peer, const PeerClock& clock, bool warn, const Logger& log) {
  using std::chrono::milliseconds;
  log.LogWithMark(
      warn ? spdlog::level::warn : spdlog::level::info, "peer clock",
      {{"peer", peer},
       {"ahead_ms", std::chrono::round<milliseconds>(clock.wall_difference).count()},
       {"within_ms", std::chrono::ceil<milliseconds>(clock.error).count()},
       {"peer_run", clock.run},
       {"older_ms", std::chrono::round<milliseconds>(clock.uptime_difference).count()}});
}

}  // namespace

bool ClockReporter::IsDue(const Report& last, const Report& next) {
  if (HasClockChanged(last.clock, next.clock)) return true;
  if (!WallClocksDisagree(next.clock)) return false;
  return next.files != last.files ||
         (next.ordinary_lines != last.ordinary_lines && next.at - last.at >= kClockRepeatInterval);
}

void ClockReporter::Sweep(const std::map<raft::NodeId, LinkStats>& links, raft::Time now,
                          const Logger& log) {
  std::erase_if(reports_, [&](const auto& report) { return !links.contains(report.first); });
  for (const auto& [peer, link] : links) {
    if (!link.clock || !link.last_pong || now - *link.last_pong > kMaxPeerClockAge) continue;
    const Report next{*link.clock, now, log.ordinary_lines(), log.files()};
    Report& last = reports_[peer];
    if (!IsDue(last, next)) continue;
    // The end of a disagreement is also a warning, because --log-level may hide other lines.
    LogPeerClock(peer, next.clock, WallClocksDisagree(last.clock) || WallClocksDisagree(next.clock),
                 log);
    last = next;
  }
}

}  // namespace quorate::server
