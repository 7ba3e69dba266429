// The states that a weak read may return: those that its bound and its token allow. They are no
// older than what its endpoint has served before, except at the HTTP port, which may pass any read
// to another node.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <unordered_set>
#include <vector>

#include "client/testing/faults/calls.h"
#include "quorate/client.h"

namespace quorate::testing::internal {

// Thread-safe. An endpoint is any number that tells the relays apart.
class Staleness {
 public:
  // `cluster` must bypass the relays, and outlive this object.
  explicit Staleness(Client& cluster) : cluster_(cluster) {}
  ~Staleness();
  Staleness(const Staleness&) = delete;
  Staleness& operator=(const Staleness&) = delete;

  // These two date the state before a write. `index` is as in WriteOutcome.
  void OnWriteSent(Clock::time_point sent);
  void OnWriteEnded(Clock::time_point sent, std::uint64_t index);
  // Past versions lack their TTL, so no read gets one of this key.
  void NoteTtl(const std::string& key);
  void RaiseFloor(int endpoint, std::uint64_t index);
  void RaiseAllFloors(std::uint64_t index);

  // If the keys have older versions that are allowed, `choose` may return a number that selects one
  // of them. Otherwise the result is the oldest state that has the current versions and does not go
  // back, which leaves the most room for later reads. Without a result, the node itself must serve
  // the read. `would_go_back` says that an earlier weak read has included the current versions.
  using Choose = std::function<std::optional<std::uint32_t>(bool would_go_back)>;
  std::optional<PastState> StateFor(const ReadCall& read, int endpoint, const Choose& choose);

 private:
  void AnchorDuringLongWrites();
  // Everything that was committed by `time` is at or below `index`.
  void InsertAnchor(Clock::time_point time, std::uint64_t index);
  std::uint64_t OldestSince(Clock::time_point time) const;
  std::optional<std::vector<std::uint64_t>> ListStates(const ReadCall& read, Token oldest,
                                                       std::uint64_t newest);

  Client& cluster_;
  std::mutex mutex_;
  std::map<std::uint64_t, Clock::time_point> anchors_;  // the times rise with the indexes
  std::unordered_set<std::uint64_t> ttl_keys_;          // hashes
  std::map<int, std::uint64_t> floors_;
  std::uint64_t common_floor_ = 1;
  std::uint64_t newest_read_ = 0;
  std::uint64_t other_nodes_ = 0;
  std::set<Clock::time_point> open_writes_;
  bool stopped_ = false;
  std::condition_variable changed_;
  std::thread anchoring_;  // starts with the first write
};

}  // namespace quorate::testing::internal
