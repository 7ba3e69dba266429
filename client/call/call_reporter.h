// Reports finished calls, trace spans and log lines to the application's Observer.
#pragma once

#include <cstdint>
#include <memory>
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
  // `node` answered or was tried last (0: none). `error` is null on success, and `certificate` if
  // the reply has none.
  void OnCallEnded(const Call& call, std::uint64_t node, const Error* error,
                   const Certificate* certificate = nullptr) const;
  // Any thread may call these two. The group's span starts at once.
  std::shared_ptr<CallGroup> StartGroup(std::string_view traceparent) const;
  bool observes_calls() const { return options_.observer.on_call || options_.observer.on_span; }
  // `trace` is null if the call was not traced.
  void Report(const CallEvent& event, const CallTrace* trace) const;
  void OnRestore(const Error& error) const;
  void Log(Severity severity, std::string_view text) const;
  // Call this from a catch block. Logs that `callback` threw, to stderr if there is no on_log.
  void ReportException(std::string_view callback) const;

 private:
  void StartSpanIfSampled(CallTrace* trace) const;

  const Options& options_;
  const CallbackGate& gate_;  // of the observer
};

}  // namespace quorate::internal
