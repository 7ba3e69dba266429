#include "src/server/writes/held_renewals.h"

#include <unordered_set>

#include "src/server/net/connection.h"
#include "src/server/rpc/request_tracker.h"

namespace quorate::server {
namespace {

// A healthy client also has unread replies for a moment. A renewal that has long waited for the
// cluster must not be lost in that moment. Rounds of expiry are normally 250 ms apart.
constexpr int kExcusedRounds = 2;
// Deferred writes wait at this fraction of the output limit, which leaves room for their results.
constexpr std::size_t kDeferredOutputDivisor = 4;

// The senders whose queued writes cannot proceed, because a client does not read.
class StalledSenders {
 public:
  void Add(const PendingRequest& pending) {
    senders_.insert(&*pending.request.client);
    if (const auto& shared = pending.scheduled->session_sender) senders_.insert(shared.get());
  }
  // Keep-alives have a queue of their own, which never waits for the reader.
  bool Delays(const PendingRequest& pending) const {
    return !pending.scheduled->keep_alive &&
           (senders_.contains(&*pending.request.client) ||
            senders_.contains(pending.scheduled->session_sender.get()));
  }

 private:
  std::unordered_set<const void*> senders_;
};

// A member's gateway is part of the cluster.
bool IsStalledByClient(const PendingRequest& pending, const ServiceLimits& limits) {
  const Client& client = *pending.request.client;
  if (!pending.scheduled->paused || client.memory->is_gateway()) return false;
  const bool has_unread = client.connection != nullptr && client.connection->queued_bytes() > 0;
  return WaitsForReader(pending, limits) || (pending.memory_wait != nullptr && has_unread);
}

}  // namespace

// The result of a write cannot be rejected, so writes wait while replies pile up. Deferred ones
// wait sooner, because their results may be large. That of a keep-alive is always short.
bool WaitsForReader(const PendingRequest& pending, const ServiceLimits& limits) {
  const Connection* const connection = pending.request.client->connection.get();
  const std::size_t limit =
      limits.pause_output_bytes / (pending.scheduled->deferred ? kDeferredOutputDivisor : 1);
  return !pending.scheduled->keep_alive && connection != nullptr &&
         connection->unsent_bytes() > limit;
}

std::vector<Renewal> CollectHeldRenewals(RequestTracker& requests, const ServiceLimits& limits) {
  StalledSenders stalled;
  std::vector<const PendingRequest*> renewing;
  requests.ForEach([&](const PendingRequest& pending) {
    if (pending.scheduled == nullptr) return;
    if (IsStalledByClient(pending, limits)) stalled.Add(pending);
    if (!pending.scheduled->renewal.empty()) renewing.push_back(&pending);
  });
  std::vector<Renewal> held;
  for (const PendingRequest* const pending : renewing) {
    const Client& client = *pending->request.client;
    int& stalled_rounds = pending->scheduled->stalled_rounds;
    if (pending->queued && stalled.Delays(*pending)) ++stalled_rounds;
    if (pending->queued && stalled_rounds > kExcusedRounds) continue;
    // The queued writes of a closed connection are dropped when their turn comes.
    if (pending->queued && client.connection == nullptr) continue;
    Renewal& renewal = held.emplace_back(pending->scheduled->renewal);
    renewal.received = pending->request.received;
    renewal.user = client.user;
  }
  return held;
}

}  // namespace quorate::server
