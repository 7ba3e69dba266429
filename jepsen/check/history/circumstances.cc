#include "jepsen/check/history/circumstances.h"

#include <cstdint>
#include <vector>

#include "jepsen/check/history/sentence.h"

namespace quorate::check {
namespace {

using Phrases = std::vector<std::string>;

std::string JoinPhrases(const Phrases& phrases, const char* separator) {
  std::string text;
  for (const std::string& phrase : phrases) text += (text.empty() ? "" : separator) + phrase;
  return text;
}

void AddReadOptions(const Operation& op, Phrases& phrases) {
  phrases.push_back("level " + std::string(op.local ? "strong-local" : Name(op.level)));
  if (op.max_age_us != kAbsent) {
    phrases.push_back("max_age " + Duration(static_cast<Time>(op.max_age_us)));
  }
  if (op.max_lag != 0) phrases.push_back("max_lag " + std::to_string(op.max_lag));
  if (op.min_index != 0) phrases.push_back("min_index " + std::to_string(op.min_index));
  if (op.on_unmet == OnUnmet::kRefuse) phrases.emplace_back("on_unmet refuse");
  if (op.on_unmet == OnUnmet::kServe) phrases.emplace_back("on_unmet serve");
}

void AddWriteOptions(const Operation& op, Phrases& phrases) {
  phrases.push_back(op.session == 0 ? "no session"
                                    : "command " + std::to_string(op.seq) + " of session " +
                                          std::to_string(op.session));
  if (op.impatient) phrases.emplace_back("impatient");
}

std::string FaultAndNodes(const Fault& fault) {
  Phrases nodes;
  for (const std::uint32_t node : fault.nodes) nodes.push_back(std::to_string(node));
  if (nodes.empty()) return fault.name;
  return fault.name + (nodes.size() == 1 ? " of node " : " of nodes ") + JoinPhrases(nodes, ", ");
}

// The effect of a crash shows only afterwards, so this falls back on the last fault that has ended.
std::string FaultsAround(const History& history, const Operation& op) {
  if (history.external) return "faults unknown";
  Phrases active;
  const Fault* last = nullptr;
  for (const Fault& fault : history.faults) {
    if (fault.at > op.returned) continue;
    if (fault.until >= op.invoked) {
      active.push_back(FaultAndNodes(fault));
    } else if (last == nullptr || fault.until > last->until) {
      last = &fault;
    }
  }
  if (!active.empty()) return "during " + JoinPhrases(active, " and ");
  if (last == nullptr) return "no fault active";
  return Duration(op.invoked - last->until) + " after " + FaultAndNodes(*last);
}

}  // namespace

std::string Circumstances(const History& history, const Operation& op) {
  Phrases phrases;
  if (op.certificate.node != 0) {
    phrases.push_back("answered by node " + std::to_string(op.certificate.node));
  }
  if (op.node != 0) phrases.push_back("pinned to node " + std::to_string(op.node));
  if (op.is_read()) {
    AddReadOptions(op, phrases);
  } else {
    AddWriteOptions(op, phrases);
  }
  phrases.push_back(FaultsAround(history, op));
  return JoinPhrases(phrases, ", ");
}

}  // namespace quorate::check
