// Limits the cost of one class of writes in the log, and shares it between users.
#pragma once

#include <algorithm>
#include <cstdint>
#include <list>
#include <map>
#include <optional>

namespace quorate::server {

// Users take turns by cost (weighted fair queuing), and the senders of one user in rotation. A user
// holds at most two thirds of the window, so others need not wait for a commit to get a turn.
template <typename Sender>
class WriteLane {
 public:
  struct Waiting {
    Sender sender;
    std::uint64_t cost = 0;
    std::uint64_t lead = 0;  // the part of the cost that delays only the user's later turns
  };
  using Place = typename std::list<Waiting>::iterator;
  // One user's part of the lane. It must not move while it holds or waits for anything.
  struct Share {
    std::list<Waiting> waiting;
    std::uint64_t held = 0;
    std::uint64_t last_turn = 0;
    std::optional<typename std::multimap<std::uint64_t, Share*>::iterator> turn;
  };

  // A single write always fits.
  explicit WriteLane(std::uint64_t window) : window_(window) {}
  void set_window(std::uint64_t window) { window_ = window; }

  // True if the write fits, and overtakes nobody.
  bool IsFree(const Share& share, std::uint64_t cost) const {
    return turns_.empty() && share.waiting.empty() && Fits(cost) && Fits(share, cost);
  }
  bool HasTurns() const { return !turns_.empty(); }
  std::uint64_t held() const { return held_; }
  bool IsIdle() const { return held_ == 0; }
  Place Wait(Share& share, const Waiting& waiting) {
    const auto place = share.waiting.insert(share.waiting.end(), waiting);
    Update(share);
    return place;
  }
  void Leave(Share& share, Place place) {
    if (place == share.waiting.begin()) DropTurn(share);
    share.waiting.erase(place);
    Update(share);
  }
  // Returns the sender whose turn it is, which must then Leave() and Take(). No write overtakes
  // one that does not fit, which would otherwise starve.
  std::optional<Sender> NextTurn() {
    if (turns_.empty()) return std::nullopt;
    const auto [due, share] = *turns_.begin();
    const Waiting& first = share->waiting.front();
    if (!Fits(first.cost)) return std::nullopt;
    const std::uint64_t turn = due + first.lead;
    share->last_turn = turn;
    virtual_time_ = std::max(virtual_time_, turn - first.cost) + first.cost / turns_.size();
    return first.sender;
  }
  void Take(Share& share, std::uint64_t cost) {
    held_ += cost;
    share.held += cost;
    Update(share);
  }
  void Release(Share& share, std::uint64_t cost) {
    held_ -= cost;
    share.held -= cost;
    Update(share);
  }

 private:
  bool Fits(std::uint64_t cost) const { return held_ == 0 || held_ + cost <= window_; }
  bool Fits(const Share& share, std::uint64_t cost) const {
    return share.held == 0 || share.held + cost <= window_ / 3 * 2;
  }
  void DropTurn(Share& share) {
    if (share.turn) turns_.erase(*share.turn);
    share.turn.reset();
  }
  void Update(Share& share) {
    if (share.waiting.empty() || !Fits(share, share.waiting.front().cost)) return DropTurn(share);
    if (share.turn) return;
    const std::uint64_t start = std::max(share.last_turn, virtual_time_);
    const Waiting& first = share.waiting.front();
    share.turn = turns_.emplace(start + first.cost - first.lead, &share);
  }

  std::uint64_t window_;
  std::uint64_t held_ = 0;
  std::uint64_t virtual_time_ = 0;
  std::multimap<std::uint64_t, Share*> turns_;  // by the virtual time at which each turn is due
};

}  // namespace quorate::server
