// The rule for processes that stall: once for long, or briefly and repeatedly.
#include <algorithm>
#include <optional>

#include "src/diagnosis/diagnosis.h"
#include "src/diagnosis/events.h"

namespace quorate::diagnosis {
namespace {

constexpr double kShortStallMs = 150;
// A process that was suspended for this long, rather than short of CPU, is reported even once.
constexpr double kLongSuspensionMs = 500;
constexpr double kStallWindowMs = 60'000;
constexpr std::size_t kRepeatedStalls = 3;
constexpr std::size_t kFrequentStalls = 8;
constexpr std::size_t kMoreStallsFactor = 4;

// A busy machine delays all of its processes now and then, and they wait for a CPU meanwhile. Short
// stalls therefore count only if they are frequent, or if another node has far fewer.
bool AreRepeated(const Histories& nodes, const NodeHistory& node, const Period& period,
                 const std::vector<Stall>& stalls) {
  if (stalls.size() < kRepeatedStalls) return false;
  std::optional<std::size_t> fewest;
  for (const NodeHistory& other : nodes) {
    if (other.id() == node.id() || !other.has_history()) continue;
    const std::size_t count = StallsOf(other, period).size();
    fewest = std::min(count, fewest.value_or(count));
  }
  const auto suspended =
      static_cast<std::size_t>(std::ranges::count(stalls, false, &Stall::starved));
  if (suspended >= kFrequentStalls) return true;
  if (stalls.size() < kMoreStallsFactor * fewest.value_or(0)) return false;
  return suspended >= kRepeatedStalls || (fewest && stalls.size() >= kFrequentStalls);
}

}  // namespace

std::vector<Stall> StallsOf(const NodeHistory& node, const Period& period) {
  std::vector<Stall> stalls;
  for (const Sample& sample : node.samples()) {
    if (sample.ago > period.began || sample.ago < period.ended) continue;
    const double ms = std::max(NumberAt(*sample.json, "/late_ms").value_or(0),
                               NumberAt(*sample.json, "/stall_ms").value_or(0));
    // Large requests keep the loop busy, and have their own finding.
    const bool busy =
        NumberAt(*sample.json, "/large/count").value_or(0) >= kLargeRequestBytesPerSecond;
    if (ms < (busy ? kLongStallMs : kShortStallMs)) continue;
    const bool starved = NumberAt(*sample.json, "/cpu_wait_ms").value_or(ms) >= ms / 2;
    stalls.push_back({{sample.ago + ms, sample.ago}, starved});
  }
  return stalls;
}

bool StalledWithin(const NodeHistory& node, double ms) {
  return std::ranges::any_of(StallsOf(node, {ms, 0}), [](const Stall& stall) {
    return stall.period.length() >= kLongStallMs;
  });
}

std::string DescribeStalls(const Histories& nodes, const NodeHistory& node, const Period& period) {
  const std::vector<Stall> stalls = StallsOf(node, period);
  double longest = 0;
  for (const Stall& stall : stalls) longest = std::max(longest, stall.period.length());
  const bool is_long = std::ranges::any_of(stalls, [](const Stall& stall) {
    return stall.period.length() >= (stall.starved ? kLongStallMs : kLongSuspensionMs);
  });
  if (!is_long && !AreRepeated(nodes, node, period, stalls)) return "";
  const std::string length = FormatMsOrSeconds(Milliseconds(longest));
  if (stalls.size() == 1) return "stalled for " + length;
  return "stalled " + std::to_string(stalls.size()) + " times for up to " + length;
}

void FindPauses(const Histories& nodes, Findings& findings) {
  for (const NodeHistory& node : nodes) {
    if (node.status() == nullptr || StallsOf(node, {kCurrentStallMs, 0}).empty()) continue;
    std::string stalls = DescribeStalls(nodes, node, {kCurrentStallMs, 0});
    std::string window = " in the last 30 seconds";
    const std::vector<Stall> in_minute = StallsOf(node, {kStallWindowMs, 0});
    if (stalls.empty() && AreRepeated(nodes, node, {kStallWindowMs, 0}, in_minute)) {
      stalls = DescribeStalls(nodes, node, {kStallWindowMs, 0});
      window = " in the last minute";
    }
    if (stalls.empty()) continue;
    findings.push_back({.kind = Kind::kStoodStill,
                        .description = NameOf(node) + " " + stalls.append(window),
                        .advice =
                            "check whether the process or its host was paused, swapping or "
                            "short of CPU (vmstat 1, CPU limits, other workloads on the host)",
                        .nodes = {node.id()},
                        .slow_node = in_minute.size() >= kRepeatedStalls ? node.id() : 0});
  }
}

}  // namespace quorate::diagnosis
