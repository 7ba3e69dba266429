// What the outcomes of calls have shown about one node, and its rank among the others.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <limits>

#include "client/common/invariant.h"
#include "quorate/level.h"

namespace quorate::internal {

// Calls prefer a lower rank, and then a shorter distance.
enum class NodeRank : std::uint8_t {
  kHealthy,
  kLagging,  // it has failed a read, and has not reported good health since
  kSuspect,  // it is silent or stopping, and is asked only if there is no other
};

// This class has no socket, timer or clock.
class NodeHealth {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // `last_reply` is the time of the node's latest reply to a call.
  NodeRank RankAt(Time now, Time last_reply) const {
    if (now < suspect_until_ && last_reply <= silent_at_) return NodeRank::kSuspect;
    return lagging_ ? NodeRank::kLagging : NodeRank::kHealthy;
  }
  bool lagging() const { return lagging_; }
  bool outrun() const { return outrun_; }
  Time failed_at() const { return failed_at_; }
  // False if the node has failed a read that asked for no more than `level`.
  bool MayMeet(const Level& level, Time now) const {
    AssertValid();
    if (now < unresponsive_until_) return false;
    return !lagging_ ||
           ((!level.max_age || *level.max_age > failed_age_) && IndexOf(level) < failed_index_);
  }

  // The node is stopping, or its handshake takes long.
  void OnUnavailable(Time until) {
    suspect_until_ = unresponsive_until_ = until;
    silent_at_ = Time::max();
    lagging_ = true;
  }
  // The node has left a request at `level` unanswered. Any reply after `last_reply` ends the
  // suspicion.
  void OnSilent(const Level& level, Time until, Time last_reply) {
    suspect_until_ = std::max(suspect_until_, until);
    silent_at_ = last_reply;
    RecordShortfall(level, until);
  }
  // Only the node's connection was at fault.
  void EndSuspicion() { suspect_until_ = unresponsive_until_ = {}; }
  // The node has rejected a read, because it is cut off or behind.
  void OnBehind(const Level& level, Time now) {
    if (!outrun_) failed_at_ = now;
    RecordShortfall(level, now + kAfterRejection);
  }
  // The node has lost a race, or has let a read time out.
  void OnOutrun(const Level& level, Time now) {
    outrun_ = true;
    failed_at_ = now;
    RecordShortfall(level, now + kAfterOutrun);
  }
  // The node reports that it is in contact with a leader.
  void OnHealthy(Time now) {
    AssertValid();
    if (outrun_ && now < failed_at_ + kAfterOutrun) return;
    lagging_ = outrun_ = false;
    failed_age_ = kNoAge;
    failed_index_ = kNoIndex;
  }

  // The age of the node's data in its latest reply to a watch, or the maximum if that was overdue.
  void OnWatched(std::chrono::microseconds age, Time now) {
    watch_age_ = age;
    watched_at_ = now;
  }
  Time watched_at() const { return watched_at_; }
  bool WasStaleAfter(Time time, std::chrono::microseconds max_age) const {
    return watch_age_ > max_age && watched_at_ > time;
  }

 private:
  // A lagging node reports good health too, so reads avoid an outrun one this long in any case.
  static constexpr std::chrono::seconds kAfterOutrun{3};
  // A node that rejects even eventual reads is joining or catching up, and answers promptly.
  static constexpr std::chrono::seconds kAfterRejection{1};
  static constexpr std::chrono::microseconds kNoAge{-1};
  static constexpr std::uint64_t kNoIndex = std::numeric_limits<std::uint64_t>::max();

  static std::uint64_t IndexOf(const Level& level) {
    return level.as_of ? level.as_of->index : level.token ? level.token->index : 0;
  }

  void AssertValid() const {
    QUORATE_CLIENT_ASSERT(
        lagging_ || (!outrun_ && failed_age_ == kNoAge && failed_index_ == kNoIndex),
        "only a lagging node has failed reads on record");
  }

  // If a read had both a bound and a token, later reads show whether the token was a cause too.
  void RecordShortfall(const Level& level, Time until) {
    lagging_ = true;
    if (level.max_age) {
      failed_age_ = std::max(failed_age_, *level.max_age);
    } else if (IndexOf(level) != 0) {
      failed_index_ = std::min(failed_index_, IndexOf(level));
    } else {
      unresponsive_until_ = std::max(unresponsive_until_, until);
    }
  }

  Time suspect_until_{};
  Time silent_at_ = Time::max();  // a later reply ends the suspicion early

  // Unless `lagging_` is set, `outrun_`, `failed_age_` and `failed_index_` have their defaults.
  bool lagging_ = false;
  bool outrun_ = false;           // one of the failed reads was too slow, and not rejected
  Time failed_at_ = Time::min();  // of the latest such read, or else of the latest rejection
  std::chrono::microseconds failed_age_ = kNoAge;  // the largest bound that the node has missed
  std::uint64_t failed_index_ = kNoIndex;          // the lowest index that it has lacked
  // It has failed a read that needs no fresh state. Only time ends this, because a node without a
  // leader never reports good health, and still serves such reads.
  Time unresponsive_until_{};

  std::chrono::microseconds watch_age_{0};
  Time watched_at_{};
};

}  // namespace quorate::internal
