// A queue of writes that leave in order, as the runs of one stream (client/proto/write_stream.h).
//
// A rejection also costs all later writes of the run, so it shrinks the lane's window to one write.
// Each write that ends then widens it by one, which doubles it in each round trip.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>

#include "client/call/call.h"
#include "client/net/node_table.h"

namespace quorate::internal {

// The lane's methods leave the WriteTurn of a call to WriteOrder. Used only on the client's loop.
class WriteLane {
 public:
  // The writes that wait for an attempt, by Call::serial. The first one always has a wake time or
  // awaits a handshake, and wakes its successor when it leaves.
  std::map<std::uint64_t, Call*> unsent;

  Call* first() const { return unsent.empty() ? nullptr : unsent.begin()->second; }
  std::size_t unanswered() const { return unanswered_; }
  bool idle() const { return unsent.empty() && unanswered_ == 0; }
  bool full() const { return unanswered_ >= window_; }
  // Whether the run's replies must arrive before a write goes to `node`.
  bool MustDrain(const Node& node) const { return unanswered_ > 0 && (stopped_ || &node != node_); }
  // For a write that was sent in this lane: whether the next one would follow it in its run.
  bool Follows(const Call& sent) const { return sent.write.run == run_ && !stopped_; }

  // Adds the call to the run, and returns whether it starts a new one.
  bool Take(Call& call, const Node& node) {
    const bool starts = unanswered_++ == 0;
    stopped_ = false;
    node_ = &node;
    blocked_since_.reset();
    call.write.run = run_;
    return starts;
  }
  // These two are for a write that was sent in this lane, and has ended or needs another attempt.
  // `overloaded` says that its node has rejected it although it leads.
  void OnEnded(const Call& sent) {
    StopAwaiting(sent);
    if (!probing_) window_ = std::min(window_ + 1, kUnlimited);
    if (probing_ && Follows(sent)) Open();
  }
  void OnFailed(const Call& sent, bool overloaded);

  // Until when `next` waits for the replies of the run, unless one of them arrives.
  TimePoint EndOfWait(const Call& next, TimePoint now);
  // These two follow such a wait. The first stops counting the run's unanswered writes.
  void AbandonRun();
  void Widen() { window_ = probing_ ? kUnlimited : std::min(2 * window_, kUnlimited); }

  void Narrow(bool probing) {
    window_ = 1;
    probing_ = probing;
  }
  void Open() { window_ = kUnlimited; }

 private:
  static constexpr std::size_t kUnlimited = std::numeric_limits<std::size_t>::max() / 2;

  void StopAwaiting(const Call& sent) {
    if (sent.write.run != run_) return;
    --unanswered_;
    blocked_since_.reset();
  }

  std::uint32_t run_ = 0;       // changes when a run is abandoned
  std::size_t unanswered_ = 0;  // the writes of that run, which all went to `node_`
  const Node* node_ = nullptr;
  bool stopped_ = false;  // one of them needs another attempt
  std::size_t window_ = kUnlimited;
  bool probing_ = false;  // one accepted write will prove a leader, or the end of a freeze
  std::optional<TimePoint> blocked_since_;
};

}  // namespace quorate::internal
