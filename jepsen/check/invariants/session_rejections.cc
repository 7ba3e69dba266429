// Rejections that show that a client and the cluster disagree about a session's sequence numbers.
// They change no data, and as final errors they do not count against availability.
#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>

#include "jepsen/check/history/sentence.h"
#include "jepsen/check/invariants/findings.h"
#include "jepsen/check/invariants/index.h"
#include "jepsen/check/invariants/white_box.h"

namespace quorate::check {
namespace {

// For each session, the start of its first write with an unknown outcome.
std::unordered_map<std::uint64_t, Time> FirstUnknownWrites(const History& history) {
  std::unordered_map<std::uint64_t, Time> starts;
  for (const Operation& op : history.operations) {
    if (op.outcome != Outcome::kInfo) continue;
    Time& start = starts.try_emplace(op.session, kNever).first->second;
    start = std::min(start, op.invoked);
  }
  return starts;
}

bool IsUnconditional(const History& history, const Operation& op) {
  return !HasHolders(history.model) &&
         (op.function == Function::kWrite || op.function == Function::kDelete ||
          op.function == Function::kAdd || op.function == Function::kAppend);
}

// Empty if the rejection may be right.
std::string_view WhyUnjustified(std::string_view code, bool follows_unknown, bool unconditional) {
  if (code == "OUT_OF_ORDER" && !follows_unknown) {
    return "no earlier write of its session had an unknown outcome";
  }
  if (code == "SESSION_SEQ_GONE") return "its client was still waiting for the result";
  if (code == "COMPARE_FAILED" && unconditional) return "it has no condition";
  return {};
}

}  // namespace

void CheckSessionRejections(const Index& index, Findings& findings) {
  const History& history = index.history();
  const auto unknown = FirstUnknownWrites(history);
  for (Position at = 0; at < history.operations.size(); ++at) {
    const Operation& op = history.operations[at];
    if (op.session == 0 || op.outcome != Outcome::kFail) continue;
    ++findings.Row("refusals").checked;
    const auto first = unknown.find(op.session);
    const bool follows_unknown = first != unknown.end() && first->second <= op.returned;
    const std::string_view code = history.values.text(history.failure(op).code);
    const auto why = WhyUnjustified(code, follows_unknown, IsUnconditional(history, op));
    if (why.empty()) continue;
    findings.Violated("refusals", {at}, [&] {
      return Called(history, op) + " was rejected with " + std::string(code) + " although " +
             std::string(why);
    });
  }
}

}  // namespace quorate::check
