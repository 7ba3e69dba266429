// The rule for global prefixes whose wait is too short for a member's distance.
#include <chrono>
#include <string>

#include "src/diagnosis/diagnosis.h"

namespace quorate::diagnosis {
namespace {

constexpr std::size_t kSettledSeconds = 15;  // NodeStatus::local_bound covers ten

// The usual age of the node's state, or nothing if an election or a partition may explain it.
std::optional<std::chrono::microseconds> SteadyBound(const NodeHistory& node) {
  const NodeStatus* const status = node.status();
  if (status == nullptr || !status->ready || node.JustStarted(kSettledSeconds)) return std::nullopt;
  return status->local_bound;
}

}  // namespace

std::string DescribeGlobalStage(const Histories& nodes) {
  constexpr std::size_t kSeconds = 10;  // as for the timeouts that it explains
  for (const NodeHistory& node : nodes) {
    if (2 * node.Sum("/writes/stages_us/global", kSeconds) >
        node.Sum("/writes/mean_us", kSeconds)) {
      return ". Writes spent most of their time in the stage `global`, so their deadlines must "
             "exceed the wait that `quorate global list` shows";
    }
  }
  return "";
}

void FindShortGlobalWait(const Histories& nodes, Findings& findings) {
  if (!findings.empty()) return;  // most other problems also make a node's state old
  for (const NodeHistory& node : nodes) {
    const auto bound = SteadyBound(node);
    if (!bound) continue;
    const std::chrono::microseconds wait = node.status()->global_wait;
    if (wait.count() == 0 || *bound <= wait) continue;
    const auto enough = std::chrono::ceil<std::chrono::milliseconds>(*bound * 5 / 4);
    findings.push_back({Kind::kGlobalWait,
                        "node " + std::to_string(node.id()) + " proves its state at most " +
                            FormatMsOrSeconds(*bound) + " old, but global writes wait only " +
                            FormatMsOrSeconds(wait) +
                            ". Its strong-local reads are therefore not always local",
                        "run `quorate global add PREFIX --wait " + std::to_string(enough.count()) +
                            "ms` with any global prefix",
                        {node.id()}});
  }
}

}  // namespace quorate::diagnosis
