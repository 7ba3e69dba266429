#include "client/call/call_reporter.h"

#include <chrono>
#include <cstdio>
#include <format>
#include <string>
#include <utility>

#include "client/call/call_group.h"
#include "client/types/errors.h"

namespace quorate::internal {

namespace {

std::string DescribeCallbackFailure(std::string_view callback) {
  return std::string(callback) + " threw: " + DescribeCurrentException();
}

void PrintWarning(std::string_view text) {
  // std::print would throw if the write failed, and std::cerr would flush the program's std::cout.
  const std::string line = std::format("quorate client: {}\n", text);
  std::fwrite(line.data(), 1, line.size(), stderr);
}

}  // namespace

void PrintException(std::string_view callback) {
  PrintWarning(DescribeCallbackFailure(callback));
}

void CallReporter::StartSpanIfSampled(CallTrace* trace) const {
  if (trace != nullptr && trace->caller.sampled() && options_.observer.on_span) trace->StartSpan();
}

std::shared_ptr<CallGroup> CallReporter::StartGroup(std::string_view traceparent) const {
  std::unique_ptr<CallTrace> trace = MakeCallTrace(traceparent);
  if (trace == nullptr) trace = MakeCallTrace(options_.traceparent);
  StartSpanIfSampled(trace.get());
  return std::make_shared<CallGroup>(std::move(trace));
}

void CallReporter::OnCallStarted(Call& call) const {
  if (call.group != nullptr) return;
  if (call.trace == nullptr && !call.persistent) call.trace = MakeCallTrace(options_.traceparent);
  StartSpanIfSampled(call.trace.get());
}

void CallReporter::OnCallEnded(const Call& call, std::uint64_t node, const Error* error,
                               const Certificate* certificate) const {
  if (certificate != nullptr && certificate->node == 0) certificate = nullptr;
  if (call.group != nullptr) return call.group->OnCallEnded(call, node, certificate);
  const bool traced = call.trace != nullptr && call.trace->span != 0;
  if ((!options_.observer.on_call && !traced) || call.is(kRefreshMembers)) return;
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
  if (certificate != nullptr) event.certificate = *certificate;
  Report(event, call.trace.get());
}

void CallReporter::Report(const CallEvent& event, const CallTrace* trace) const {
  const Observer& observer = options_.observer;
  try {
    if (observer.on_call) observer.on_call(event);
  } catch (...) {
    ReportException("Observer::on_call");
  }
  try {
    if (trace != nullptr && trace->span != 0) trace->EndSpan(event, observer.on_span);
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
