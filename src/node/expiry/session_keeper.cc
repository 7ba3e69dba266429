#include "src/node/expiry/session_keeper.h"

#include <algorithm>
#include <utility>

#include "base/little_endian.h"
#include "base/situation.h"
#include "client/proto/wire.pb.h"
#include "raft/injected_bugs.h"
#include "src/node/expiry/expiry_plan.h"
#include "src/node/read/freshness.h"

namespace quorate::server {
namespace {

// The protobuf tag of `stamp_us`, with wire type 1 (eight bytes).
constexpr char kStampTag = wire::Command::kStampUsFieldNumber << 3 | 1;

// A lower bound on the true elapsed time, given this node's possible clock drift.
std::uint64_t MinElapsedMicros(raft::Time since, raft::Time now) {
  const raft::Duration span = std::max(now - since, raft::Duration(0));
  return static_cast<std::uint64_t>((span - ClockError(span)).count());
}

bool HasLifetimes(const storage::SessionStats& stats) {
  return stats.deadlines || stats.open + stats.ending > 0 || stats.leases + stats.ending_leases > 0;
}

}  // namespace

void SessionKeeper::Lead(raft::Term term, std::uint64_t clock_us, raft::Time now) {
  if (term == term_) return;
  term_ = term;
  QUORATE_SITUATION_IF("cluster-clock-inherited", term != 0 && clock_us != 0);
  base_us_ = clock_us;
  base_at_ = looked_at_ = now;
  next_look_ = now;
  asking_ = more_ = disk_full_ = paused_ = stamp_due_ = false;
  QUORATE_INJECTED_BUG(kExpiryStops) asking_ = clock_us != 0;
  proposed_ = 0;
}

std::uint64_t SessionKeeper::Stamp(raft::Term term, raft::Time now) const {
  if (term == 0 || term != term_) return 0;
  const raft::Time counted_until = paused_ ? looked_at_ : looked_at_ + kLongestGap;
  const std::uint64_t passed_us = MinElapsedMicros(base_at_, std::min(now, counted_until));
  QUORATE_INJECTED_BUG(kSessionExpiresEarly) return base_us_ + 2 * passed_us;
  return base_us_ + passed_us;
}

bool SessionKeeper::Look(raft::Term term, const storage::SessionStats& stats, raft::Time now,
                         bool frozen) {
  if (term == 0 || term != term_) {
    next_look_ = raft::Time::max();
    return false;
  }
  const raft::Duration counted = paused_ ? raft::Duration(0) : kLongestGap;
  QUORATE_SITUATION_IF("cluster-clock-gap", now - looked_at_ > kLongestGap);
  base_at_ += std::max(now - looked_at_ - counted, raft::Duration(0));
  stamp_due_ = stamp_due_ || (paused_ && !frozen);
  paused_ = frozen || disk_full_;
  looked_at_ = now;
  next_look_ = now + kLookEvery;
  if (asking_ || proposed_ > 0) return false;
  asking_ = HasLifetimes(stats) || stats.history_pending || stats.idempotency.bytes > 0;
  return asking_;
}

std::vector<Bytes> SessionKeeper::Propose(raft::Term term, ExpiryPlan plan,
                                          const storage::SessionStats& stats, raft::Time now) {
  std::vector<Bytes> commands;
  if (term != term_) return commands;  // leadership has changed since Look()
  asking_ = false;
  const raft::Duration interval = HasLifetimes(stats) ? kStampEvery : kIdleStampEvery;
  const bool needs_stamp =
      std::exchange(stamp_due_, false) ||
      Stamp(term, now) >= stats.clock_us + static_cast<std::uint64_t>(interval.count());
  if (needs_stamp && plan.commands.empty()) plan.commands.emplace_back().mutable_end_sessions();
  for (wire::Command& command : plan.commands) {
    commands.push_back(Encode(std::move(command), term, now));
  }
  more_ = plan.more;
  deferred_ = plan.defers;
  proposed_ = commands.size();
  return commands;
}

Bytes SessionKeeper::Encode(wire::Command command, raft::Term term, raft::Time now) const {
  command.set_stamp_us(Stamp(term, now));
  return Bytes::Copy(command.SerializeAsString());
}

void SessionKeeper::Proposed(bool executed, const storage::SessionStats& stats, raft::Time now) {
  if (proposed_ > 0) --proposed_;
  const bool unfinished = stats.ending + stats.ending_leases > 0 || stats.history_backlog;
  if (executed && (more_ || (unfinished && !deferred_))) next_look_ = now;
}

void SessionKeeper::Hear(std::uint64_t clock_us, raft::Time now) {
  if (clock_us == heard_us_) return;
  heard_us_ = clock_us;
  heard_at_ = now;
}

std::uint64_t SessionKeeper::Guess(std::uint64_t clock_us, raft::Time now) const {
  return clock_us == heard_us_ ? clock_us + MinElapsedMicros(heard_at_, now) : clock_us;
}

std::string EncodeStamp(std::uint64_t stamp_us) {
  std::string field;
  if (stamp_us == 0) return field;
  field.push_back(kStampTag);
  storage::AppendInt(field, stamp_us);
  return field;
}

}  // namespace quorate::server
