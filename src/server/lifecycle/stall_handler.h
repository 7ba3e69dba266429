// Acts on the watchdog's findings: reports them, transfers leadership, and sends clients to the
// other members.
#pragma once

#include <optional>
#include <string_view>

#include "raft/types.h"
#include "src/gateway/message/message.h"
#include "src/server/leader_transfer/stalled_leader_policy.h"
#include "src/server/util/watchdog.h"

namespace quorate::server {

class PeerTransport;
class PreferredLeaderMonitor;
class Replica;
class Service;
struct Metrics;

inline constexpr const char* kLoopThread = "loop";

// Event loop thread only. Its dependencies must outlive it.
class StallHandler {
 public:
  struct Deps {
    Replica& replica;
    const PeerTransport& transport;
    Service& service;
    PreferredLeaderMonitor& preferred_leader;
    Metrics& metrics;
    const Logger& log;
  };
  explicit StallHandler(const Deps& deps) : deps_(deps) {}

  // Call it about as often as the watchdog takes samples.
  void Tick(const ThreadDelays& delays, raft::Time now);

 private:
  StalledLeaderPolicy::Input PolicyInput(bool stalled, raft::Time now) const;

  const Deps deps_;
  StalledLeaderPolicy policy_;
};

// The event loop renders the probes and the metrics. While it is stalled, this answers for it.
std::optional<HttpReply> ReplyForStalledLoop(const ThreadDelays& delays, std::string_view path);

}  // namespace quorate::server
