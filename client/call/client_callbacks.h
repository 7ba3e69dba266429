// The gates for the callbacks that end with their client. Completion handlers pass no gate.
#pragma once

#include <memory>
#include <variant>

#include "client/call/call.h"
#include "client/call/callback_gate.h"
#include "client/types/member_options.h"

namespace quorate::internal {

struct ClientCallbacks {
  MemberOptions WithGates(MemberOptions options) const {
    AddGate(options.observer.on_call, observers);
    AddGate(options.observer.on_log, observers);
    AddGate(options.observer.on_span, observers);
    AddGate(options.observer.on_restore, observers);
    AddGate(options.is_cluster, observers);
    return options;
  }

  void AddGates(Call& call) const {
    if (auto* open = std::get_if<OpenSessionRequest>(&call.request)) {
      AddGate(open->options.on_lost, operations);
    } else if (auto* watch = std::get_if<WatchRequest>(&call.request)) {
      AddGate(watch->state->on_part(), operations);
    }
  }

  // For the callbacks of handles and asynchronous operations, which end when the client is closed.
  const CallbackGatePtr operations = std::make_shared<CallbackGate>();
  // For the callbacks in Options. They also report the calls that fail with kClosed, so they end
  // only when the client is destroyed, or by StopAndWait().
  const CallbackGatePtr observers = std::make_shared<CallbackGate>();
};

}  // namespace quorate::internal
