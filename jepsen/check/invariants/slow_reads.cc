// Checks that a read beside one sick follower soon asks another node, as "Slow reads" in
// docs/reference/cpp-api.md promises. Only a simulation has latencies that are exact enough.
//
// A client leaves a sick node after its first slow read, with or without a race. The late reads are
// therefore few, and they are counted instead of being compared with the others.
#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "jepsen/check/history/sentence.h"
#include "jepsen/check/invariants/catch_up.h"
#include "jepsen/check/invariants/findings.h"
#include "jepsen/check/invariants/follower_faults.h"
#include "jepsen/check/invariants/index.h"
#include "jepsen/check/invariants/white_box.h"

namespace quorate::check {
namespace {

constexpr std::string_view kSlowReads = "slow-reads";

// A read races after twice its usual time, and no sooner than this.
constexpr Time kShortestRaceDelay = 10'000;

// The slowest ordinary race leaves a distant follower after four round trips. Its second node needs
// one each for the handshake, the request and the confirmation.
constexpr int kRaceRoundTrips = 7;

// Each race that does not help doubles a client's delay, and random delays cause a few of those.
// A few reads may therefore exceed the first limit, and none the second.
struct Tier {
  int race_delays = 0;
  int jitters = 0;
  int round_trips = 0;
  std::size_t tolerated = 0;  // of each kReadsPerTolerance

  Time Limit(const History& history) const {
    return race_delays * kShortestRaceDelay + jitters * history.jitter.value_or(0) +
           round_trips * history.round_trip;
  }
};
constexpr std::size_t kReadsPerTolerance = 2000;
constexpr auto kTiers = std::to_array<Tier>({
    {.race_delays = 2, .jitters = 2, .round_trips = kRaceRoundTrips, .tolerated = 3},
    {.race_delays = 8, .jitters = 6, .round_trips = 2 * kRaceRoundTrips, .tolerated = 0},
});

// After these faults, a node's ports still work and reach the other nodes without delay.
constexpr auto kDiskStalls =
    std::to_array<std::string_view>({"hang-follower", "disk-stuck", "disk-slow", "slow-syncs"});

// A port is a client too, and remembers that all nodes seemed slow during its own node's fault.
bool UsesImpairedPort(const History& history, const Operation& op) {
  return std::ranges::any_of(history.faults, [&](const Fault& fault) {
    return fault.at <= op.returned && std::ranges::contains(fault.nodes, op.node) &&
           !std::ranges::contains(kDiskStalls, fault.name);
  });
}

struct TimedRead {
  Position at = kNowhere;
  Time took = 0;
};

Time FirstLeaderChange(const History& history) {
  std::uint32_t first = 0;
  for (const Sample& sample : SamplesByTime(history)) {
    if (sample.leader != sample.node) continue;
    if (first != 0 && sample.leader != first) return sample.at;
    first = sample.leader;
  }
  return kNever;
}

// When all nodes may have been slow for the first time. The manual does not say how soon a client's
// delay is back to normal, so no later read is judged.
Time EndOfTiming(const History& history, const FollowerFaults& faults) {
  Time end = faults.FirstWiderFault();
  for (const Fault& fault : history.faults) {
    if (fault.nodes.empty()) end = std::min(end, fault.at);  // It may cost time, but no errors.
  }
  // With regions, the test prefers a leader, and the transfer to it delays strong reads.
  return history.round_trip > 0 ? std::min(end, FirstLeaderChange(history)) : end;
}

// Returns the slowest first.
std::vector<TimedRead> TimeReads(const Index& index, const FollowerFaults& faults) {
  const Time end = EndOfTiming(index.history(), faults);
  std::vector<TimedRead> reads;
  for (const Position at : index.by_invocation()) {
    const Operation& op = index.operation(at);
    if (op.invoked >= end) break;
    if (!op.races || op.returned == kNever || faults.FaultAt(op.invoked) == nullptr) continue;
    if (UsesImpairedPort(index.history(), op)) continue;
    reads.push_back({at, std::min(op.returned, end) - op.invoked});
  }
  std::ranges::stable_sort(reads, std::ranges::greater(), &TimedRead::took);
  return reads;
}

std::string DescribeRead(const Index& index, const FollowerFaults& faults, const TimedRead& read) {
  const Operation& op = index.operation(read.at);
  const Fault& fault = *faults.FaultAt(op.invoked);
  return Called(index.history(), op) + ", which took " + Duration(read.took) + " during " +
         fault.name + " of node " + std::to_string(fault.nodes.front());
}

}  // namespace

void CheckSlowReads(const Index& index, const WhiteBoxOptions& options, Findings& findings) {
  const History& history = index.history();
  if (!history.jitter) return;
  const FollowerFaults faults(index, options.availability_limit_us);
  const std::vector<TimedRead> reads = TimeReads(index, faults);
  if (reads.empty()) return;
  findings.Row(kSlowReads).checked = reads.size();
  findings.Row(kSlowReads).detail =
      "the slowest read beside a sick follower took " + Duration(reads.front().took);
  for (const Tier& tier : kTiers) {
    const Time limit = tier.Limit(history);
    const std::size_t tolerated = tier.tolerated * (1 + reads.size() / kReadsPerTolerance);
    const auto late =
        std::ranges::count_if(reads, [&](const TimedRead& read) { return read.took > limit; });
    if (std::cmp_less_equal(late, tolerated)) continue;
    return findings.Violated(kSlowReads, {reads.front().at}, [&] {
      return std::to_string(late) + " of " + std::to_string(reads.size()) +
             " unpinned reads beside one sick follower took over " + Duration(limit) +
             ", such as " + DescribeRead(index, faults, reads.front());
    });
  }
}

}  // namespace quorate::check
