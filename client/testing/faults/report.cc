#include "client/testing/faults/report.h"

#include <algorithm>
#include <iomanip>
#include <map>
#include <sstream>

#include "client/testing/faults/advice.h"

namespace quorate::testing::internal {

std::string Describe(const CallText& text) {
  std::string line = text.operation;
  for (const std::string* part : {&text.key, &text.detail}) {
    if (!part->empty()) line.append(" ").append(*part);
  }
  return line;
}

std::vector<const CallRecord*> SelectCalls(const RunRecord& run) {
  constexpr std::size_t kShortRun = 24;
  constexpr std::size_t kBefore = 4;
  constexpr std::size_t kAfter = 6;
  constexpr std::size_t kLast = 3;
  std::vector<const CallRecord*> calls;
  for (const CallRecord& call : run.calls) {
    if (call.fault || !call.is_minor) calls.push_back(&call);
  }
  if (calls.size() <= kShortRun) return calls;
  std::vector<const CallRecord*> selected;
  for (std::size_t at = 0; at < calls.size(); ++at) {
    const auto first = calls.begin() + static_cast<std::ptrdiff_t>(at - std::min(at, kAfter));
    const auto last =
        calls.begin() + static_cast<std::ptrdiff_t>(std::min(at + kBefore + 1, calls.size()));
    const bool shown =
        at + kLast >= calls.size() ||
        std::any_of(first, last, [](const CallRecord* one) { return one->fault.has_value(); });
    if (shown || selected.empty() || selected.back() != nullptr) {
      selected.push_back(shown ? calls[at] : nullptr);
    }
  }
  return selected;
}

std::string FormatRun(const RunRecord& run) {
  const std::vector<const CallRecord*> calls = SelectCalls(run);
  std::size_t client_width = 0;
  std::size_t call_width = 0;
  for (const CallRecord* call : calls) {
    if (call == nullptr) continue;
    client_width = std::max(client_width, call->text.client.size());
    call_width = std::max(call_width, Describe(call->text).size());
  }
  std::ostringstream out;
  std::map<FaultKind, std::string> fixes;
  for (const CallRecord* call : calls) {
    if (call == nullptr) {
      out << "     ...\n";
      continue;
    }
    out << std::right << std::fixed << std::setprecision(3) << std::setw(8)
        << std::chrono::duration<double>(call->at).count() << " s  " << std::left
        << std::setw(static_cast<int>(client_width + 2)) << call->text.client
        << std::setw(static_cast<int>(call_width + 2)) << Describe(call->text) << call->result;
    if (call->fault) {
      out << "  <== " << TextOf(call->fault->kind).name;
      fixes[call->fault->kind] = FixFor(call->fault->kind, call->text);
    }
    out << '\n';
  }
  for (const auto& [kind, fix] : fixes) {
    const FaultText& text = TextOf(kind);
    out << '\n' << text.name << ": " << text.why_allowed << "\nFix: " << fix << '\n';
  }
  return out.str();
}

}  // namespace quorate::testing::internal
