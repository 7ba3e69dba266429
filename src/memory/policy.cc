#include "src/memory/policy.h"

#include "src/memory/size_classes.h"

namespace quorate::memory {
namespace {

// The multiples of the free memory that one holder may have. A lone connection thus leaves a third
// to others, and a lone user a quarter.
constexpr std::size_t kConnectionFactor = 2;
constexpr std::size_t kUserFactor = 3;
// A modest holder has at most this much, and at most this fraction of the pool, so that it fits
// into the eighth between kLargeShare and kModestShare.
constexpr std::size_t kMaxModestBytes = std::size_t{8} << 20;
constexpr std::size_t kModestDivisor = 12;
// Connections on probation may use the rest of that eighth, which is this fraction of the pool.
constexpr std::size_t kNewcomerDivisor = 24;
// A large reservation leaves this fraction of the pool free: 200 requests in the smallest pool.
constexpr std::size_t kHeadroomDivisor = 32;

static_assert(SizeClasses::kMinBytes == kSmallConnectionBytes);
static_assert(SizeClasses::kMaxBytes == kMaxModestBytes);

bool HasTooManyConnections(const PoolState& pool, const HolderState& holder) {
  // They fill half of the pool on all ports together, and the user is above the threshold.
  const std::size_t free = PoolState::Rest(pool.total_limit / 16 * kModestShare, pool.total_used);
  return holder.overhead_of_user > pool.total_limit / 2 &&
         (holder.held_by_user + holder.overhead_of_user) / kUserFactor > free;
}

bool IsBelowThreshold(const PoolState& pool, const HolderState& holder, std::size_t free,
                      std::size_t added = 0) {
  // A separate limit for the native port leaves out the cost of connections.
  const std::size_t overhead = pool.limit < pool.total_limit ? 0 : holder.overhead_of_user;
  return (holder.held + added) / kConnectionFactor <= free &&
         (holder.held_by_user + overhead + added) / kUserFactor <= free;
}

// Slow readers can keep the large holders' share full for minutes. A connection on probation may
// exceed that share a little, but always leaves room for a modest holder.
bool FitsAsNewcomer(const PoolState& pool, const HolderState& holder, std::size_t bytes) {
  return !holder.has_user &&
         holder.held + bytes <= std::min(ModestLimit(pool.limit), pool.limit / kNewcomerDivisor) &&
         bytes + pool.limit / kModestDivisor <= pool.Free(kModestShare);
}

Decision DecideBuffer(const PoolState& pool, const HolderState& holder, std::size_t bytes) {
  if (IsSmall(holder, bytes)) return {bytes <= pool.FreeForSmall()};
  if (IsModest(pool, holder, bytes)) {
    return {bytes <= pool.Free(holder.is_gateway ? kGatewayShare : kModestShare)};
  }
  if (FitsAsNewcomer(pool, holder, bytes)) return {true};
  const bool granted = bytes <= pool.Free(holder.has_user ? kModestShare : kLargeShare) &&
                       IsBelowThreshold(pool, holder, pool.Free(kModestShare) - bytes);
  return {granted, !granted || holder.held + bytes > ModestLimit(pool.limit)};
}

// Replies take a holder's whole share. Its short requests may still queue behind them, while those
// of the whole port hold under an eighth of the pool, and leave the headroom to small holders.
Decision DecideRequest(const PoolState& pool, const HolderState& holder, const Claim& claim) {
  const auto [granted, starts_probation] = DecideBuffer(pool, holder, claim.bytes);
  const bool may_queue = claim.bytes <= kTinyBytes && claim.others < pool.limit / 8 &&
                         pool.FreeForSmall() > pool.limit / kHeadroomDivisor;
  return {granted || may_queue, starts_probation};
}

// A crowd's watches must not occupy the last quarter of the pool for good.
Decision DecideWatch(const PoolState& pool, const HolderState& holder, std::size_t bytes) {
  const bool exempt = holder.has_user || holder.held + bytes <= kTinyBytes ||
                      (IsSmall(holder, bytes) && IsModest(pool, holder, bytes));
  if (exempt || bytes <= pool.Free(kLargeShare)) return DecideBuffer(pool, holder, bytes);
  return {.granted = false, .starts_probation = true};
}

// Waiting replies take memory as soon as it is free, so they must leave some for new requests.
Decision DecideReply(const PoolState& pool, const HolderState& holder, std::size_t bytes) {
  if (bytes <= kTinyBytes) return DecideBuffer(pool, holder, bytes);
  if (IsSmall(holder, bytes)) return {bytes <= pool.Free(kGatewayShare)};
  if (IsModest(pool, holder, bytes)) return DecideBuffer(pool, holder, bytes);
  // A crowd's replies would fill the newcomers' room too. An eighth of the pool is well above the
  // gateways' own memory, and leaves enough for a waiter with precedence.
  if (FitsAsNewcomer(pool, holder, bytes) && holder.crowd <= pool.limit / 8) return {true};
  const auto padded = [&pool](std::size_t size) {
    return size + std::min(size, pool.limit / kHeadroomDivisor);
  };
  const std::size_t modest = ModestLimit(pool.limit);
  const std::size_t in_pool = padded(std::max(bytes, pool.awaited));
  const std::size_t in_account =
      std::max(bytes, holder.has_waiters ? std::min(pool.awaited, modest) : 0);
  const bool granted =
      in_pool <= pool.Free(holder.has_user ? kModestShare : kLargeShare) &&
      IsBelowThreshold(pool, holder, pool.Free(kModestShare) - padded(in_account), in_account);
  return {granted, !granted || holder.held + bytes > modest};
}

// Other lists may hold half of the pool, which leaves room for other replies. A large holder stops
// at a quarter, which leaves room for the lists of modest ones.
Decision DecideList(const PoolState& pool, const HolderState& holder, const Claim& claim) {
  if (IsModest(pool, holder, claim.bytes)) return {claim.others < pool.limit / 2};
  const bool granted = claim.others < pool.limit / 4;
  return {granted, !granted};
}

// A gateway's reservations may have taken its user's share, and only its requests can end them. It
// is therefore judged by its own requests. Without a user, it stands for many callers, whom its
// port limits one by one.
bool FitsAsGateway(const PoolState& pool, const HolderState& holder, const Claim& claim) {
  if (!holder.is_gateway) return false;
  if (holder.has_user && claim.others + claim.watches > ModestLimit(pool.limit)) return false;
  const bool has_few = claim.others <= kSmallConnectionBytes;
  if (claim.bytes > kSmallGatewayBytes) return has_few && claim.bytes <= pool.Free(kGatewayShare);
  return claim.bytes <= pool.Free() || (has_few && claim.watches <= kSmallConnectionBytes);
}

bool MustShrink(const PoolState& pool, const HolderState& holder) {
  if (holder.held == 0 || !pool.IsScarce()) return false;
  if (!IsSmall(holder, 0)) return !IsBelowThreshold(pool, holder, pool.Free(kModestShare));
  // Hundreds of small holders can fill the pool too. Only they can reach its last sixteenth.
  return holder.held > kTinyBytes && pool.Free() < pool.limit / 16;
}

}  // namespace

Decision Decide(const PoolState& pool, const HolderState& holder, const Claim& claim) {
  const auto [purpose, bytes, others, watches] = claim;
  switch (purpose) {
    case Purpose::kBuffer:
      return DecideBuffer(pool, holder, bytes);
    case Purpose::kRequest:
      return DecideRequest(pool, holder, claim);
    case Purpose::kWatch:
      return DecideWatch(pool, holder, bytes);
    case Purpose::kReply:
      return DecideReply(pool, holder, bytes);
    case Purpose::kList:
      return DecideList(pool, holder, claim);
    case Purpose::kGatewayInput:
      return {FitsAsGateway(pool, holder, claim)};
    case Purpose::kExcessRequest:
      // Waiting replies keep a user's share full for a whole burst. Each connection may exceed it
      // by a quarter of the cost of its TLS, but leaves the last quarter of the pool to others.
      return {holder.has_user && others + bytes <= 4 << 10 && pool.FreeForSmall() > pool.limit / 4};
    case Purpose::kOperatorReply:  // An operator must be able to examine a node whose pool is full.
      return {bytes <= kSmallConnectionBytes || bytes <= pool.Free(kGatewayShare)};
    case Purpose::kDeepBacklog:  // A slow reader keeps it, so three quarters must be free.
      return {holder.is_gateway || pool.Free() > pool.limit / 4 * 3};
    case Purpose::kPromise:  // A large one leaves room for a waiter, and so overtakes none.
      if (bytes <= kSmallConnectionBytes) return {others + bytes <= pool.Free(kModestShare)};
      return {others + bytes + ModestLimit(pool.limit) + pool.awaited <= pool.Free(kLargeShare)};
    case Purpose::kDrainingPromise:
      return {others + bytes <= pool.Free(kGatewayShare)};
    case Purpose::kWait:
      // With a quarter of the pool each, the waiters of two ports still leave room for replies.
      // One user's waiters do not keep out those of a user who holds little.
      return {others <= pool.limit / 4 || (holder.has_user && IsModest(pool, holder, 0))};
    case Purpose::kGuessedReply:
      return {!pool.IsScarce()};
    case Purpose::kResultBurst:  // A smaller pool would reject each write with a large result once.
      return {pool.limit >= 256 << 20};
    case Purpose::kOverhead:
      return {bytes <= pool.Free()};
    case Purpose::kScrape:  // It needs no permission, so only small holders get scarce memory.
      return {IsSmall(holder, 0) || !pool.IsScarce()};
    case Purpose::kKeepAlive:  // The other half is for health checks and administration.
      return {pool.total_used < pool.limit / 2};
    case Purpose::kHolding:
      return {!MustShrink(pool, holder)};
    case Purpose::kStalledTransfer:
      // Many equal holders stop just below the threshold, and what they leave would never suffice
      // for a reply. Evicting one with less than an eighth of the free memory would gain little.
      if (!pool.IsScarce()) return {true};
      return {!MustShrink(pool, holder) &&
              bytes <= std::max(kSmallConnectionBytes, pool.Free(kLargeShare) / 8)};
    case Purpose::kAllWatches:
      // One holder's watches may fill more than half of the pool. A few large requests beside them
      // make memory scarce for a moment, which is no reason to end them.
      return {pool.Free(kLargeShare) > 0 && bytes <= pool.limit / 16 * (kLargeShare - 1)};
    case Purpose::kUserConnections:
      return {!HasTooManyConnections(pool, holder)};
    case Purpose::kUnusedConnection:
      return {pool.Free(kLargeShare) > 0};
  }
  return {};
}

std::size_t BudgetFor(const PoolState& pool, Budget budget) {
  switch (budget) {
    case Budget::kResponse:  // The threshold stops a connection a little above half of the pool.
      return pool.limit / 2;
    case Budget::kEventPage:  // A page of almost the whole pool would be read again for ever.
      return pool.limit / 4 * 3;
    case Budget::kExpectedResult:  // The worst case is rare, and more may never be free.
      return pool.limit / 4;
    case Budget::kSpareResult:
      // Memory that no other request misses: a 32nd of what is free in the pool's first quarter.
      // Beyond that, and until memory is scarce, it suffices for a thousand small results.
      return pool.awaited > 0 ? 0 : std::max(pool.Free(4) / 32, pool.Free(10) / 1'024);
    case Budget::kBonusResults:  // They only save deferrals, so they get half of what is free.
      return pool.Free(kLargeShare) / 2;
    case Budget::kChainResults:  // A chain could turn all of its allowances into results at once.
      return pool.limit;
    case Budget::kFirstClients:  // The rest is for requests.
      return pool.limit / 5;
    case Budget::kSpareClients:  // They are optional, so they stop first.
      return pool.limit / 8;
    case Budget::kScanClients:  // A scan cannot continue without one, so they stop last.
    case Budget::kConnections:  // Most of the pool remains for their requests.
      return pool.limit / 3;
    case Budget::kReclaim:  // With half of the pool free, memory is well short of scarce again.
      return PoolState::Rest(pool.limit / 2, pool.Free());
  }
  return 0;
}

bool IsModest(const PoolState& pool, const HolderState& holder, std::size_t bytes) {
  const std::size_t most = ModestLimit(pool.limit);
  if (holder.held + bytes > most) return false;
  if (!holder.has_user) return holder.is_gateway || !holder.on_probation;
  return holder.held_by_user + bytes <= 2 * most && !HasTooManyConnections(pool, holder);
}

std::size_t ModestLimit(std::size_t limit) {
  return std::min(kMaxModestBytes, limit / kModestDivisor);
}

}  // namespace quorate::memory
