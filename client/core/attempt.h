// Begins and ends the attempts of a call, at nodes that the router has chosen.
#pragma once

#include <chrono>
#include <string_view>

#include "client/call/call.h"
#include "client/common/validation.h"
#include "client/net/node_table.h"
#include "client/retry/retry_policy.h"
#include "client/types/errors.h"

namespace quorate::internal {

inline RetryFacts::SessionUse SessionUseOf(const Call& call) {
  if (call.is(kOpenSession)) return RetryFacts::SessionUse::kOpens;
  if (call.write.session == nullptr) return RetryFacts::SessionUse::kNone;
  return call.is(kCloseSession) ? RetryFacts::SessionUse::kCloses : RetryFacts::SessionUse::kUses;
}

// Inline, because every send needs only a few of the facts.
[[gnu::always_inline]] inline RetryFacts FactsOf(const Call& call, TimePoint now) {
  return {.kind = call.kind(),
          .session = SessionUseOf(call),
          .pinned = call.pinned(),
          .once_per_node = call.once_per_node(),
          .persistent = call.persistent,
          .time_left = call.times.step_deadline - now,
          .repeatable = call.repeatable()};
}

// Rejects the attempt if the connected node is bootstrapping, or has too many bytes in flight.
Validation<ErrorPtr> ValidateDestination(const Call& call, const Node& node);
std::chrono::milliseconds TimeoutForNode(const Call& call, const Node& node, TimePoint now);
// Adds an attempt to the call, and updates the parts of the request that differ between attempts.
// The caller must send it.
CallAttempt& PrepareAttempt(Call& call, Node& node, TimePoint now);

// Releases an attempt that has had its reply or has lost its connection, and returns a copy. Its
// node becomes the call's last one, so a race stops waiting for a further node's handshake.
CallAttempt EndAttempt(const CallAttempt& attempt);
// Stops waiting for the other attempts of the same call. The explanation gives them this error.
void AbandonOtherAttempts(const CallAttempt& kept, ErrorCode code, std::string_view detail);
// Stops waiting for any reply or handshake. The nodes may still execute the requests.
void AbandonAttempts(Call& call);

// Keeps the latest refusal. A call that asks each node once keeps that of the freshest node.
void RememberRefusal(Call& call, Error refusal);

}  // namespace quorate::internal
