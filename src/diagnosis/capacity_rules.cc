// Rules for limits that a node is about to reach. The alerts in ops/ use the same thresholds.
#include <algorithm>
#include <cstdint>
#include <string>

#include "src/diagnosis/diagnosis.h"
#include "src/format/numbers.h"

namespace quorate::diagnosis {
namespace {

constexpr double kNearlyFullShare = 0.8;
constexpr double kHighMemoryShare = 0.9;
// With access control, one user is rejected at this share of the limit on stored results.
constexpr double kResultsShareOfOneUser = 0.75;

// "870M of 1.0G (84%)"
std::string DescribeUseOfLimit(double used, double limit) {
  const auto whole = [](double value) { return static_cast<std::uint64_t>(std::min(value, 1e18)); };
  return display::Bytes(whole(used)) + " of " + display::Bytes(whole(limit)) + " (" +
         std::to_string(whole(100 * used / limit)) + "%)";
}

}  // namespace

void FindNearlyFullDatabases(const Histories& nodes, Findings& findings) {
  for (const NodeHistory& node : nodes) {
    const NodeStatus* status = node.status();
    if (status == nullptr || status->disk.database_full) continue;
    const auto used = static_cast<double>(status->disk.database_bytes);
    const auto limit = static_cast<double>(status->disk.max_database_bytes);
    if (limit == 0 || used <= kNearlyFullShare * limit) continue;
    findings.push_back({Kind::kDatabaseNearlyFull,
                        NameOf(node) + ": the database uses " + DescribeUseOfLimit(used, limit) +
                            ". At the limit, a leader rejects writes that add data",
                        DatabaseSizeAdvice(node),
                        {node.id()}});
  }
}

// All members store the same results, and only the leader's limit applies.
void FindNearlyFullResults(const Histories& nodes, Findings& findings) {
  for (const NodeHistory& node : nodes) {
    const double used = node.Max("/idempotency/bytes", 1);
    const double limit = node.Max("/idempotency/max_bytes", 1);
    if (!node.is_leader() || limit == 0) continue;
    if (used <= kNearlyFullShare * kResultsShareOfOneUser * limit) continue;
    findings.push_back({Kind::kResultsNearlyFull,
                        NameOf(node) + ": the stored results of idempotency keys use " +
                            DescribeUseOfLimit(used, limit) +
                            ". New keys are rejected at the limit, or from 75% with access control",
                        kStoredResultsAdvice,
                        {node.id()}});
  }
}

// The median ignores the peak of one large command, for which the budget provides.
void FindHighMemory(const Histories& nodes, Findings& findings) {
  for (const NodeHistory& node : nodes) {
    const double used = node.RecentMedian("/memory/bytes").value_or(0);
    const double budget = node.Max("/memory/budget_bytes", 1);
    if (budget == 0 || used <= kHighMemoryShare * budget) continue;
    findings.push_back(
        {Kind::kHighMemory,
         NameOf(node) + " is short of memory: it uses " + DescribeUseOfLimit(used, budget),
         "find the largest purpose in the metric quorate_memory_bytes. Reduce that load or cache, "
         "or raise --memory if the machine has more",
         {node.id()}});
  }
}

}  // namespace quorate::diagnosis
