// The native calls that watches need, with the permissions of one user.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "quorate/options.h"
#include "quorate/read.h"
#include "quorate/result.h"
#include "quorate/watch.h"

namespace quorate::etcd_api::watch {

using Clock = std::chrono::steady_clock;

struct Permissions {
  std::vector<Range> scopes{};  // a watch must lie within one of these native ranges
  std::string user{};
  std::uint32_t quota = 0;  // of the user's watches; 0: no limit
  bool rate_limited = false;
};

// The result of a strong read.
struct ClusterState {
  std::uint64_t revision = 0;
  std::uint64_t floor = 0;
  Permissions permissions{};
  std::uint64_t requested_floor = 0;  // as in Node, and at most `floor`
};

struct PageRequest {
  Range range{};
  std::uint64_t after = 0;
  std::uint64_t answer_at = 0;  // as in WatchOptions
  Cancellation cancellation{};
  bool previous = false;
  std::uint64_t caller = 0;
  std::optional<EntryOffset> offset{};  // as in WatchOptions
  // Called while a large revision arrives, with the MemoryOf() all its changes so far.
  std::function<void(std::size_t bytes)> on_growth{};
};

// A source retries until the cluster answers, so every error is final. It gives up if the cluster
// keeps rejecting a request: with kTooMany for the user's quota of watches, and with kDeadline for
// any other overload. Callbacks run later, on the thread of the port.
class Source {
 public:
  using StateCallback = std::function<void(Result<ClusterState>)>;
  using PageCallback = std::function<void(Result<ChangePage>)>;

  virtual ~Source() = default;

  // ClusterState::requested_floor may be outdated, unless the floor is above `oldest_start`.
  virtual void ReadState(const Cancellation& cancellation, std::uint64_t oldest_start,
                         StateCallback done) = 0;
  // A page may start below the floor, if a member still knows the changes or that there were none.
  // With kCompacted, Error::have is the first revision at which any watch can start.
  virtual void NextPage(PageRequest request, PageCallback done) = 0;
  // The latest time at which an answer of the cluster is known to have been up to date.
  virtual Clock::time_point fresh_at() const = 0;
};

}  // namespace quorate::etcd_api::watch
