#include "client/call/call_reporter.h"

#include <chrono>
#include <cstdio>
#include <string>

#include "client/types/errors.h"

namespace quorate::internal {

namespace {

std::string DescribeCallbackFailure(std::string_view callback) {
  return std::string(callback) + " threw: " + DescribeCurrentException();
}

void PrintWarning(std::string_view text) {
  std::fprintf(stderr, "quorate client: %.*s\n", static_cast<int>(text.size()), text.data());
}

}  // namespace

void PrintException(std::string_view callback) {
  PrintWarning(DescribeCallbackFailure(callback));
}

void CallReporter::OnCallStarted(Call& call) const {
  if (call.trace == nullptr && !call.persistent) call.trace = MakeCallTrace(options_.traceparent);
  if (call.trace == nullptr || !call.trace->caller.sampled()) return;
  if (options_.observer.on_span) call.trace->StartSpan();
}

void CallReporter::OnCallEnded(const Call& call, std::uint64_t node, const Error* error) const {
  const Observer& observer = options_.observer;
  const bool traced = call.trace != nullptr && call.trace->span != 0;
  if ((!observer.on_call && !traced) || call.is(kRefreshMembers)) return;
  CallEvent event;
  event.operation = call.operation.name;
  event.level = call.read.level_name;
  event.node = node;
  event.attempts = call.route.attempts;
  if (call.times.started != TimePoint{}) {
    event.took = std::chrono::ceil<std::chrono::microseconds>(Clock::now() - call.times.started);
  }
  event.error = error;
  event.request_id = call.request_id;
  try {
    if (observer.on_call) observer.on_call(event);
  } catch (...) {
    ReportException("Observer::on_call");
  }
  try {
    if (traced) call.trace->EndSpan(event, observer.on_span);
  } catch (...) {
    ReportException("Observer::on_span");
  }
}

void CallReporter::OnRestore(const Error& error) const {
  Log(Severity::kWarning, ToString(error));
  try {
    if (options_.observer.on_restore) options_.observer.on_restore();
  } catch (...) {
    ReportException("Observer::on_restore");
  }
}

void CallReporter::Log(Severity severity, std::string_view text) const {
  if (!options_.observer.on_log) return;
  try {
    options_.observer.on_log(severity, text);
  } catch (...) {
    PrintException("Observer::on_log");
    if (severity == Severity::kWarning) PrintWarning(text);
  }
}

void CallReporter::ReportException(std::string_view callback) const {
  if (!options_.observer.on_log || gate_.closed()) return PrintException(callback);
  Log(Severity::kWarning, DescribeCallbackFailure(callback));
}

}  // namespace quorate::internal
