// Chooses the member that a backup comes from, and notices when it stops working.
#pragma once

#include <chrono>
#include <cstdint>
#include <future>
#include <optional>
#include <set>
#include <vector>

#include "quorate/client.h"
#include "tools/common/nodes.h"
#include "tools/common/settings.h"

namespace quorate::tools {

class Interrupt;

// The members that answer, the best source first: ready, with a working disk, up to date, and
// preferably a follower.
std::vector<NodeReport> RankSources(std::vector<NodeReport> nodes);

// Offers each member once, however long the attempts take, and again until --deadline has passed.
class BackupSource {
 public:
  // The arguments must outlive it.
  BackupSource(Client& client, const Settings& settings, const Interrupt& interrupt)
      : client_(client),
        settings_(settings),
        interrupt_(interrupt),
        deadline_(Clock::now() + settings.deadline()) {}

  // Returns the member for the next attempt. The error says why none could be reached.
  Result<std::uint64_t> Next();

  // Waits for a reply of that member, unless it stops working.
  template <typename T>
  Result<T> Await(std::future<Result<T>> reply) {
    failing_since_.reset();
    while (reply.wait_for(kCheckInterval) != std::future_status::ready) {
      if (std::optional<Error> error = Check()) return std::unexpected(*std::move(error));
    }
    return reply.get();
  }

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr std::chrono::seconds kCheckInterval{1};

  std::optional<Error> Check();
  std::vector<NodeReport> Survey();
  Error DescribeNoSource(const std::vector<NodeReport>& nodes) const;

  Client& client_;
  const Settings& settings_;
  const Interrupt& interrupt_;
  const Clock::time_point deadline_;
  std::set<std::uint64_t> tried_;  // in this round
  std::uint64_t current_ = 0;
  std::optional<Clock::time_point> failing_since_;
};

}  // namespace quorate::tools
