#include "src/server/writes/renewal_batcher.h"

#include <algorithm>

namespace quorate::server {
namespace {

// A wait takes at most this fraction of a TTL or a timeout. Wasted waits take the same fraction of
// all time, which protects a caller that has a connection for each of its leases.
constexpr int kWaitDivisor = 100;
// A pause in the arrivals can waste a few waits in a row, and must not end the batching.
constexpr raft::Duration kMaxDebt = 2 * kWaitDivisor * RenewalBatcher::kMaxWait;

}  // namespace

std::optional<raft::Time> RenewalBatcher::HoldUntil(const Arrival& arrival, std::size_t held) {
  // The second half of a TTL is left for retries and elections. A caller whose waits add up
  // therefore stops waiting long before its leases can expire.
  if (arrival.left <= arrival.ttl / 2) return std::nullopt;
  const raft::Time now = arrival.at;
  const bool is_alone = last_arrival_ < now - kMaxWait;
  last_arrival_ = now;
  if (held == 0) {
    CloseBatch(now);
    if (is_alone || repaid_at_ - now > kMaxDebt) return std::nullopt;
    opened_ = now;
  }
  size_ = held + 1;
  if (size_ >= kMaxBatch) return std::nullopt;
  return now + std::min({kMaxWait, arrival.ttl / kWaitDivisor, arrival.timeout / kWaitDivisor});
}

void RenewalBatcher::CloseBatch(raft::Time now) {
  if (size_ >= kMinBatch) {
    repaid_at_ = now;
  } else if (size_ > 0) {
    repaid_at_ = std::max(repaid_at_, now) + kWaitDivisor * std::min(now - opened_, kMaxWait);
  }
  size_ = 0;
}

}  // namespace quorate::server
