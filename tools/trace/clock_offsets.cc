#include "tools/trace/clock_offsets.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <format>
#include <limits>
#include <map>
#include <numeric>
#include <utility>

#include "tools/trace/run_starts.h"

namespace quorate::tools {
namespace {

constexpr double kMinReportedClockOffsetMs = 250;
constexpr std::size_t kMaxReportedOffsetsPerNode = 5;

// Stretches whose offsets are known relative to each other.
struct ClockGroup {
  // A node's first stretch in the group, and the stretch before that in its file, if any.
  struct Entry {
    LogStretch* stretch = nullptr;
    const LogStretch* previous = nullptr;
    std::size_t previous_group = 0;
  };
  std::map<std::uint64_t, Entry> entries;  // by node
  std::vector<LogStretch*> stretches;
  std::size_t depth = 0;  // the most groups that precede it in one file
  bool placed = false;

  bool measured() const { return entries.size() > 1; }
  void Shift(double offset) {
    for (LogStretch* stretch : stretches) stretch->offset += offset;
  }
};

struct ClockGroups {
  std::vector<ClockGroup> all;
  std::map<const LogStretch*, std::size_t> index_of;

  bool FollowsPlacedGroup(const ClockGroup::Entry& entry) const {
    return entry.previous != nullptr && all[entry.previous_group].placed;
  }
};

double MedianTime(std::vector<double> times) {
  const auto middle = times.begin() + std::ssize(times) / 2;
  std::ranges::nth_element(times, middle);
  return *middle;
}

void AddToClockGroups(LogIndex& log, const RunStarts& starts, ClockGroups& groups) {
  ClockGroup::Entry entry;
  std::size_t depth = 0;
  for (LogStretch& stretch : log.stretches) {
    const std::size_t index = stretch.run ? starts.GroupOf(*stretch.run) : groups.all.size();
    if (stretch.run) stretch.offset = stretch.first - starts.TimeOf(*stretch.run, stretch.uptime);
    ClockGroup& group = stretch.run ? groups.all[index] : groups.all.emplace_back();
    if (entry.previous != nullptr && entry.previous_group != index) ++depth;
    group.depth = std::max(group.depth, depth);
    group.stretches.push_back(&stretch);
    groups.index_of[&stretch] = index;
    entry.stretch = &stretch;
    ClockGroup::Entry& first = group.entries.try_emplace(log.node, entry).first->second;
    if (stretch.first - stretch.offset < first.stretch->first - first.stretch->offset)
      first = entry;
    entry = {.previous = &stretch, .previous_group = index};
  }
}

// If a node's lines would go back in time, the clocks were set back while the nodes were stopped.
// The group then moves to just after the last line before it.
void KeepAfterEarlierRuns(ClockGroup& group, const ClockGroups& groups) {
  double latest_end = -std::numeric_limits<double>::infinity();
  double earliest_start = std::numeric_limits<double>::infinity();
  bool goes_back = false;
  for (const auto& [node, entry] : group.entries) {
    if (!groups.FollowsPlacedGroup(entry) || !entry.previous->run) continue;
    const double end = entry.previous->last - entry.previous->offset;
    const double start = entry.stretch->first - entry.stretch->offset;
    latest_end = std::max(latest_end, end);
    earliest_start = std::min(earliest_start, start);
    goes_back = goes_back || start < end;
  }
  if (goes_back) group.Shift(earliest_start - latest_end - 1);
}

// Assumes that most clocks were right when their logs began, and were not set during a restart.
// Between two clocks, it trusts the one whose process has been running longer.
void PlaceByWallClocks(ClockGroup& group, const ClockGroups& groups) {
  std::vector<std::pair<double, double>> votes;  // a shift, and the uptime of its process
  for (const auto& [node, entry] : group.entries) {
    const double expected = groups.FollowsPlacedGroup(entry) ? entry.previous->offset : 0;
    votes.emplace_back(expected - entry.stretch->offset, entry.stretch->uptime);
  }
  std::ranges::sort(votes);
  const auto& lower = votes[(votes.size() - 1) / 2];
  const auto& upper = votes[votes.size() / 2];
  group.Shift((lower.second > upper.second ? lower : upper).first);
  KeepAfterEarlierRuns(group, groups);
  group.placed = true;
}

// All nodes learn of a new leader at nearly the same moment. Returns, for each group of a single
// node, how much later than the others it did so.
std::map<std::size_t, std::vector<double>> ElectionDelays(const std::vector<LogIndex>& logs,
                                                          const ClockGroups& groups) {
  using Sighting = std::pair<double, std::size_t>;                 // corrected time, group
  std::map<Election, std::map<std::uint64_t, Sighting>> earliest;  // by election and node
  for (const LogIndex& log : logs) {
    for (const auto& [election, seen] : log.elections) {
      const LogStretch& stretch = log.stretches[seen.stretch];
      const Sighting sighting(seen.time - stretch.offset, groups.index_of.at(&stretch));
      Sighting& known = earliest[election].try_emplace(log.node, sighting).first->second;
      known = std::min(known, sighting);
    }
  }
  std::map<std::size_t, std::vector<double>> delays;
  for (const auto& [election, nodes] : earliest) {
    if (nodes.size() < 2) continue;
    std::vector<double> all;
    std::vector<double> measured;
    for (const auto& [node, sighting] : nodes) {
      all.push_back(sighting.first);
      if (groups.all[sighting.second].measured()) measured.push_back(sighting.first);
    }
    const double reference = measured.empty() ? MedianTime(all) : std::ranges::min(measured);
    for (const auto& [node, sighting] : nodes) {
      if (groups.all[sighting.second].measured()) continue;
      delays[sighting.second].push_back(sighting.first - reference);
    }
  }
  return delays;
}

// A run without an election moves with the node's previous run.
void PlaceByElections(const std::vector<LogIndex>& logs, const std::vector<std::size_t>& order,
                      ClockGroups& groups) {
  const auto delays = ElectionDelays(logs, groups);
  std::vector<double> shifts(groups.all.size(), 0);
  for (const std::size_t index : order) {
    ClockGroup& group = groups.all[index];
    if (group.measured()) continue;
    const ClockGroup::Entry& entry = group.entries.begin()->second;
    if (entry.previous != nullptr) shifts[index] = shifts[entry.previous_group];
    if (const auto own = delays.find(index); own != delays.end()) {
      shifts[index] = MedianTime(own->second);
    }
    group.Shift(shifts[index]);
  }
}

// Keeps one offset more than is reported, to show that there are more.
void AddReportedOffset(double offset, std::vector<double>& offsets) {
  const auto is_near = [offset](double other) {
    return std::abs(offset - other) < kMinReportedClockOffsetMs;
  };
  if (is_near(0) || std::ranges::any_of(offsets, is_near)) return;
  if (offsets.size() <= kMaxReportedOffsetsPerNode) offsets.push_back(offset);
}

}  // namespace

void EstimateClockOffsets(std::vector<LogIndex>& logs) {
  JoinRotatedLogs(logs);
  const RunStarts starts(logs);
  ClockGroups groups;
  groups.all.resize(starts.groups());
  for (LogIndex& log : logs) AddToClockGroups(log, starts, groups);
  std::vector<std::size_t> order(groups.all.size());
  std::ranges::iota(order, std::size_t{0});
  std::ranges::stable_sort(order, {}, [&](std::size_t index) { return groups.all[index].depth; });
  for (const std::size_t index : order) PlaceByWallClocks(groups.all[index], groups);
  PlaceByElections(logs, order, groups);
}

std::vector<std::string> DescribeClockOffsets(const std::vector<LogIndex>& logs) {
  std::map<std::uint64_t, std::vector<double>> by_node;
  for (const LogIndex& log : logs) {
    for (const LogStretch& stretch : log.stretches) {
      AddReportedOffset(stretch.offset, by_node[log.node]);
    }
  }
  std::vector<std::string> sentences;
  for (const auto& [node, offsets] : by_node) {
    for (std::size_t i = 0; i < offsets.size(); ++i) {
      const std::string state = i == kMaxReportedOffsetsPerNode
                                    ? "had further offsets"
                                    : std::format("was {:.0f} ms {}", std::abs(offsets[i]),
                                                  offsets[i] > 0 ? "ahead" : "behind");
      sentences.push_back(
          std::format("the clock of node {} {}: its lines are placed in the corrected order and "
                      "keep their original timestamps",
                      node, state));
    }
  }
  return sentences;
}

}  // namespace quorate::tools
