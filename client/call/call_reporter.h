// Reports finished calls, trace spans and log lines to the application's Observer.
#pragma once

#include <cstdint>
#include <string_view>

#include "client/call/call.h"
#include "client/call/callback_gate.h"
#include "quorate/options.h"

namespace quorate::internal {

// The same as CallReporter::ReportException() for a client without on_log.
void PrintException(std::string_view callback);

// Used on the client's loop. Exceptions from the observer's callbacks do not escape.
class CallReporter {
 public:
  // Both arguments must outlive this object.
  CallReporter(const Options& options, const CallbackGate& gate) : options_(options), gate_(gate) {}

  // Gives the call the client's default trace context if it has none, and starts its span.
  void OnCallStarted(Call& call) const;
  // `node` answered or was tried last (0: none). `error` is null on success.
  void OnCallEnded(const Call& call, std::uint64_t node, const Error* error) const;
  void OnRestore(const Error& error) const;
  void Log(Severity severity, std::string_view text) const;
  // Call this from a catch block. Logs that `callback` threw, to stderr if there is no on_log.
  void ReportException(std::string_view callback) const;

 private:
  const Options& options_;
  const CallbackGate& gate_;  // of the observer
};

}  // namespace quorate::internal
