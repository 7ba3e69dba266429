// The gates for the callbacks that end with their client. Completion handlers pass no gate.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "client/call/call.h"
#include "client/call/callback_gate.h"
#include "quorate/options.h"

namespace quorate::internal {

struct ClientCallbacks {
  Options WithGates(Options options) const {
    AddGate(options.observer.on_call, observers);
    AddGate(options.observer.on_log, observers);
    AddGate(options.observer.on_span, observers);
    AddGate(options.observer.on_restore, observers);
    AddGate(options.is_cluster, observers);
    if (!options.member_address) return options;
    // A pending release may outlive the gate, and must not dial an address that was overridden.
    options.member_address =
        [gate = observers, ask = std::move(options.member_address),
         last = std::map<std::uint64_t, std::string>()](std::uint64_t member) mutable {
          if (const CallbackGate::Entry entry(*gate); entry) last[member] = ask(member);
          return last[member];
        };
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
