// Decides who may use a pool's memory. No function here reads a clock or has a side effect.
//
// The rule is a dynamic threshold, as in the shared buffers of network switches: a holder may grow
// only while it holds less than a multiple of what remains free. The threshold falls as the pool
// fills, so the largest holder reaches it first, and no holder can take everything.
//
// Without users, hundreds of one client's connections can still fill the pool together, until they
// are closed as stalled. Its last quarter is therefore kept for small and modest holders.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace quorate::memory {

// A small holder has at most this much, and may use the whole pool. Higher limits would protect
// larger requests from overload, but fewer holders could then exhaust the pool.
inline constexpr std::size_t kSmallConnectionBytes = 128 << 10;
inline constexpr std::size_t kSmallUserBytes = 1 << 20;
// Requests and replies up to this size are typical, and a holder of this much never has to shrink.
inline constexpr std::size_t kTinyBytes = 16 << 10;
// A gateway's requests and replies up to this size do not depend on its large ones. Nearly all
// ordinary calls are smaller.
inline constexpr std::size_t kSmallGatewayBytes = 64 << 10;

// The sixteenths of the pool that each kind of holder may fill. Each step is a reserve that the
// kinds before it cannot exhaust.
inline constexpr std::size_t kLargeShare = 12;  // with a user, kModestShare applies
inline constexpr std::size_t kModestShare = 14;
inline constexpr std::size_t kGatewayShare = 15;

// A snapshot of a pool, for one port.
struct PoolState {
  std::size_t limit = 0;  // of the port
  std::size_t used = 0;
  std::size_t total_limit = limit;  // of all ports
  std::size_t total_used = used;
  std::size_t forwarded = 0;        // the part of `used` that gateways hold on the client port
  std::size_t total_forwarded = 0;  // the same for `total_used`
  std::size_t awaited = 0;          // by a waiter with precedence (precedence.h)

  static std::size_t Rest(std::size_t all, std::size_t part) { return all - std::min(all, part); }
  std::size_t Free() const { return std::min(Rest(limit, used), Rest(total_limit, total_used)); }
  // The same for a holder that may fill only this many sixteenths of the pool.
  std::size_t Free(std::size_t share) const {
    return std::min(Rest(limit / 16 * share, used), Rest(total_limit / 16 * share, total_used));
  }
  // Gateways have reserved for their forwarded requests and replies themselves, so a wave of
  // replies counts twice for a moment. That must not stop a small holder.
  std::size_t FreeForSmall() const {
    return std::min(Rest(limit, Rest(used, forwarded)),
                    Rest(total_limit, Rest(total_used, total_forwarded)));
  }
  // Large holders have taken almost all that they may. The port should now close stalled ones.
  bool IsScarce() const { return Free(kLargeShare) < limit / 8; }
};

// A snapshot of an account.
struct HolderState {
  std::size_t held = 0;
  std::size_t held_by_user = 0;
  std::size_t overhead_of_user = 0;
  std::size_t crowd = 0;  // held by all of the claimed size or less (size_classes.h)
  bool has_user = false;
  bool is_gateway = false;
  bool has_waiters = false;
  bool on_probation = false;  // see Account::kProbation
};

// What a holder wants. Where a purpose uses Claim::others, its comment defines them.
enum class Purpose : std::uint8_t {
  // These can start a probation.
  kBuffer,   // input, or output that is too short for a reservation
  kRequest,  // a new request to a gateway; others: the port's requests, at this size each
  kWatch,    // memory that stays in use indefinitely
  kReply,    // a reservation
  kList,     // a list grows; others: the other lists of its size class
  // Exceptions for the client port.
  kGatewayInput,     // kBuffer was denied to a gateway; others: its pending requests
  kExcessRequest,    // kBuffer was denied to a user; others: the connection's requests and replies
  kOperatorReply,    // kReply was denied to an administrative request
  kDeepBacklog,      // a large reply joins many unread ones
  kPromise,          // the bound of a write's result, which is not charged; others: all promises
  kDrainingPromise,  // the same for a write whose execution frees about as much
  // Single uses.
  kWait,          // a wait that keeps memory; others: what the port's waiters keep
  kGuessedReply,  // a reservation for a reply of unknown size
  kResultBurst,   // many writes at once, before the size of their results is known
  kOverhead,      // the fixed cost of a connection
  kScrape,        // a page of metrics
  kKeepAlive,     // a keep-alive that is already charged to the reserve
  // What is already held. If one of these is denied, the port takes the memory back.
  kHolding,          // all that the holder has
  kStalledTransfer,  // the bytes of a transfer without progress
  kAllWatches,       // the watches of the whole port
  kUserConnections,  // the connections of the holder's user
  kUnusedConnection  // one that has never sent a request
};

struct Claim {
  Purpose purpose = Purpose::kBuffer;
  std::size_t bytes = 0;
  std::size_t others = 0;
  std::size_t watches = 0;  // the holder's, for kGatewayInput
};

struct Decision {
  bool granted = false;
  bool starts_probation = false;
};

Decision Decide(const PoolState& pool, const HolderState& holder, const Claim& claim);

// The purposes that need an amount instead of a decision.
enum class Budget : std::uint8_t {
  kResponse,        // the most that one connection can ever get
  kEventPage,       // the same for the events of one write
  kExpectedResult,  // the most that a gateway reserves for a write's result
  kSpareResult,     // what it reserves at least, which saves a second round trip
  kBonusResults,    // all results that bonuses and carried balances allow
  kChainResults,    // the results of one chain of writes
  kConnections,     // the fixed cost of a gateway's connections
  kFirstClients,    // a gateway's native clients, one for each user
  kSpareClients,    // the same with further clients of those users
  kScanClients,     // the same with those of scans that wait for their readers
  kReclaim          // what the client port frees once memory is scarce
};

std::size_t BudgetFor(const PoolState& pool, Budget budget);

// Whether the holder would still be small or modest with `bytes` more.
inline bool IsSmall(const HolderState& holder, std::size_t bytes) {
  return holder.held + bytes <= kSmallConnectionBytes &&
         holder.held_by_user + bytes <= kSmallUserBytes;
}
bool IsModest(const PoolState& pool, const HolderState& holder, std::size_t bytes);
// The most that a modest holder has, given the port's limit. Its user has at most twice that.
std::size_t ModestLimit(std::size_t limit);

}  // namespace quorate::memory
