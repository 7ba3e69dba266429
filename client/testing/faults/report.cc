#include "client/testing/faults/report.h"

#include <algorithm>
#include <iomanip>
#include <set>
#include <sstream>

#include "client/testing/faults/notation.h"

namespace quorate::testing::internal {
namespace {

bool IsWorthReading(const CallRecord& call) {
  return call.fault || !call.is_minor || (call.text.is_notable && !call.is_lost) ||
         call.answer.status == Answer::Status::kLeaseEnded;
}

std::set<const CallRecord*> SelectCalls(const RunRecord& run) {
  constexpr std::size_t kShortRun = 24;
  constexpr std::size_t kBefore = 4;
  constexpr std::size_t kAfter = 6;
  constexpr std::size_t kLast = 3;
  std::vector<const CallRecord*> calls;
  std::set<std::string> failed;  // Further retries during an outage would fill the report.
  for (const CallRecord& call : run.calls) {
    const bool is_first_failure =
        call.failed_in_outage && failed.insert(Describe(call.text)).second;
    if (IsWorthReading(call) || is_first_failure) calls.push_back(&call);
  }
  std::set<const CallRecord*> selected;
  for (std::size_t at = 0; at < calls.size(); ++at) {
    if (calls.size() <= kShortRun || at + kLast >= calls.size()) selected.insert(calls[at]);
    if (!calls[at]->fault) continue;
    selected.insert(calls.data() + at - std::min(at, kBefore),
                    calls.data() + std::min(at + kAfter + 1, calls.size()));
  }
  return selected;
}

std::string Padded(std::string text, std::size_t width) {
  text.resize(std::max(text.size(), width) + 2, ' ');
  return text;
}

std::string FormatOmission(std::uint64_t calls) {
  return calls == 0 ? "" : "  ... " + Counted(calls, "call") + " not shown\n";
}

std::string FormatCalls(const RunReport& report) {
  constexpr std::size_t kMaxCallWidth = 48;  // A longer call has its result on the next line.
  std::size_t client_width = 0;
  std::size_t call_width = 0;
  for (const CallRecord* call : report.calls) {
    client_width = std::max(client_width, call->text.client.size());
    const std::size_t width = Describe(call->text).size();
    if (width <= kMaxCallWidth) call_width = std::max(call_width, width);
  }
  std::ostringstream out;
  std::uint64_t last = 0;
  for (const CallRecord* call : report.calls) {
    std::ostringstream head;
    head << std::setw(5) << "#" + std::to_string(call->number) << std::fixed << std::setprecision(3)
         << std::setw(8) << std::chrono::duration<double>(call->at).count() << " s  "
         << Padded(call->text.client, client_width);
    const std::string request = Describe(call->text);
    out << FormatOmission(call->number - last - 1) << head.str()
        << (request.size() <= call_width
                ? Padded(request, call_width)
                : request + '\n' + Padded("", head.str().size() + call_width))
        << "-> " << DescribeResult(*call);
    if (call->fault) out << "  <== " << TextOf(call->fault->kind).name;
    out << '\n';
    last = call->number;
  }
  return out.str() + FormatOmission(report.calls.size() + report.omitted_calls - last);
}

}  // namespace

std::string Describe(const CallText& text) {
  return JoinParts(" ", {text.operation, text.detail});
}

std::string DescribeResult(const CallRecord& call) {
  const bool has_answer = call.answer.status != Answer::Status::kNone;
  if (call.error != ImitatedError::kNone) {
    return (call.error == ImitatedError::kTimeout ? "error: timed out" : "error: no leader") +
           (has_answer ? ", in place of: " + call.answer.text : ", not executed");
  }
  if (has_answer && call.is_cut) return "RECEIVED IN PART: " + call.answer.text;
  if (has_answer)
    return FlagText("NOT RECEIVED: ", call.is_lost || !call.released_at) + call.answer.text;
  if (call.is_dropped)
    return call.was_held ? "timed out, not executed" : "connection broke, not executed";
  return call.kind == CallKind::kWatchStart && call.released_at ? "sent" : "no reply";
}

RunReport ReportOf(const RunRecord& run) {
  RunReport report;
  std::set<const CallRecord*> selected = SelectCalls(run);
  for (const CallRecord& call : run.calls) {
    if (!call.fault) continue;
    const FaultExplanation& explanation = report.explanations[&call] = ExplainFault(run, call);
    selected.insert(explanation.cited.begin(), explanation.cited.end());
  }
  report.calls.assign(selected.begin(), selected.end());
  if (!run.calls.empty()) report.omitted_calls = run.calls.back().number - selected.size();
  return report;
}

std::string FormatAllCalls(const RunRecord& run) {
  RunReport report;
  for (const CallRecord& call : run.calls) report.calls.push_back(&call);
  if (!run.calls.empty()) report.omitted_calls = run.calls.back().number - run.calls.size();
  return FormatCalls(report);
}

std::string FormatRun(const RunRecord& run) {
  // A seed injects dozens of faults, and a program usually stops soon after the one that matters.
  constexpr std::uint64_t kLastOfEachKind = 3;
  const RunReport report = ReportOf(run);
  std::string text = FormatCalls(report);
  FaultCounts left;
  for (const Fault& fault : run.Faults()) ++left[fault.kind];
  std::uint64_t skipped = 0;
  for (const auto& [call, explanation] : report.explanations) {
    if (left[call->fault->kind]-- > kLastOfEachKind) {
      ++skipped;
      continue;
    }
    text.append("\n")
        .append(TextOf(call->fault->kind).name)
        .append(": ")
        .append(explanation.effect);
    text.append("\nAllowed: ").append(explanation.guarantee).append("\n");
    if (!explanation.hint.empty()) text.append("Hint: ").append(explanation.hint).append("\n");
  }
  return skipped == 0 ? text
                      : text + "\n... " + Counted(skipped, "earlier fault") + " not explained\n";
}

}  // namespace quorate::testing::internal
