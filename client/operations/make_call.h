// client/operations: turns the arguments of each public operation into a Call. The arguments are
// validated here, on the caller's thread, and an invalid call fails without being sent.
//
// Reading order: make_call.h, make_call.cc (reads, status and snapshots), writes.cc, sessions.cc,
// members.cc, access.cc, administration.cc, range_transaction.cc, history.cc, leases.cc.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "client/call/call.h"
#include "client/common/validation.h"
#include "client/types/errors.h"
#include "quorate/client.h"

namespace quorate::internal {

// Errors with the codes kInvalid and kTooLarge, to return from a validator or to pass to Reject().
std::unexpected<ErrorPtr> Invalid(std::string detail);
std::unexpected<ErrorPtr> TooLarge(std::string_view what, std::size_t bytes, std::size_t limit);

Validation<ErrorPtr> ValidateKey(std::string_view key);
Validation<ErrorPtr> ValidateKeyAndValue(std::string_view key, std::string_view value);
Validation<ErrorPtr> ValidateRange(const Range& range);

// Makes the call fail with `error` when it is started. Replaces an earlier error.
inline void Reject(Call& call, std::unexpected<ErrorPtr> error) {
  call.invalid = std::move(error.error());
}

// Rejects the call if `validation` has failed, but keeps an earlier error.
inline void Require(Call& call, Validation<ErrorPtr> validation) {
  if (!validation && !call.invalid) call.invalid = std::move(validation.error());
}

// Returns a call with the options that all operations share. The caller sets its request.
template <typename AnyOptions>
CallPtr NewCall(const Operation& operation, const AnyOptions& o) {
  CallPtr call(new Call{operation});
  call->timeout = o.timeout;
  call->node = o.node;
  call->request_id = o.request_id;
  if constexpr (requires { o.caller; }) call->caller = o.caller;
  if constexpr (requires { o.max_result_bytes; }) call->max_result_bytes = o.max_result_bytes;
  call->trace = MakeCallTrace(o.traceparent);
  call->cancellation = o.cancellation.state();
  return call;
}

// Returns a read of the history's or the leases' current state.
CallPtr NewMetadataRead(const Operation& operation, const ReadOptions& o);

}  // namespace quorate::internal
