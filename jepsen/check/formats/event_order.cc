#include "jepsen/check/formats/event_order.h"

#include <algorithm>
#include <array>
#include <numeric>
#include <tuple>
#include <unordered_map>
#include <utility>
#include <vector>

namespace quorate::check {
namespace {

// Jepsen's threads read the clock shortly before they record an event.
constexpr Time kMaxJitterNs = 10'000'000;
// Concatenated logs go back by a large part of their duration, whatever the unit of their times is.
constexpr Time kMinDurationPerJitter = 10;

struct TimedEvent {
  Time clock = 0;
  std::uint32_t round = 0;  // the earlier completions of its client at the same time
  bool completes = false;
  std::int64_t client = 0;
};

std::size_t Slot(Time position) {
  return static_cast<std::size_t>(position);
}

struct TimeSpread {
  Time step_back = 0;  // the most by which an event is older than one on an earlier line
  Time duration = 0;

  bool is_jitter() const {
    return step_back <= std::min(kMaxJitterNs, duration / kMinDurationPerJitter);
  }
};

TimeSpread SpreadOf(const std::vector<Time>& moments) {
  TimeSpread spread;
  Time earliest = kNever;
  Time latest = -kNever;
  for (const Time moment : moments) {
    if (moment == kNever) continue;
    earliest = std::min(earliest, moment);
    latest = std::max(latest, moment);
    spread.step_back = std::max(spread.step_back, latest - moment);
    spread.duration = latest - earliest;
  }
  return spread;
}

bool HasUsableTimes(const History& history) {
  const std::vector<Time>& moments = history.moments;
  return std::ranges::count(moments, kNever) == 0 &&
         std::ranges::all_of(history.operations, [&](const Operation& op) {
           return op.returned == kNever || moments[Slot(op.invoked)] <= moments[Slot(op.returned)];
         });
}

std::vector<TimedEvent> TimedEventsOf(const History& history) {
  std::vector<TimedEvent> events(history.moments.size());
  for (const Operation& op : history.operations) {
    events[Slot(op.invoked)].client = op.client;
    if (op.returned == kNever) continue;
    events[Slot(op.returned)] = {.completes = true, .client = op.client};
  }
  std::unordered_map<std::int64_t, TimedEvent> previous;
  for (std::size_t i = 0; i < events.size(); ++i) {
    TimedEvent& event = events[i];
    TimedEvent& before = previous[event.client];
    event.clock = history.moments[i];
    if (before.clock == event.clock) event.round = before.round + (before.completes ? 1 : 0);
    before = event;
  }
  return events;
}

// The positions of the events, earliest first. Operations that touch are concurrent, unless they
// belong to one client.
std::vector<Time> SortedByTime(const std::vector<TimedEvent>& events) {
  std::vector<Time> positions(events.size());
  std::iota(positions.begin(), positions.end(), 0);
  std::ranges::stable_sort(positions, {}, [&](Time position) {
    const TimedEvent& event = events[Slot(position)];
    return std::tuple(event.clock, event.round, event.completes);
  });
  return positions;
}

// Only the order between an invocation and a completion matters to a checker.
bool ChangesPrecedence(const std::vector<TimedEvent>& events, const std::vector<Time>& sorted) {
  std::array<Time, 2> last_of_kind{};
  for (const Time position : sorted) {
    const std::size_t kind = events[Slot(position)].completes ? 1 : 0;
    if (position < last_of_kind[1 - kind]) return true;
    last_of_kind[kind] = std::max(last_of_kind[kind], position);
  }
  return false;
}

std::vector<Time> Inverted(const std::vector<Time>& permutation) {
  std::vector<Time> inverse(permutation.size());
  for (Time i = 0; const Time position : permutation) inverse[Slot(position)] = i++;
  return inverse;
}

// Leaves `moments` sorted.
void ResolveContradiction(History& history, bool lines_decide) {
  const std::vector<TimedEvent> events = TimedEventsOf(history);
  std::vector<Time> sorted = SortedByTime(events);
  std::ranges::sort(history.moments);
  if (!ChangesPrecedence(events, sorted)) return;
  if (lines_decide) {
    history.other_order = Inverted(sorted);
    return;
  }
  MoveEvents(history.operations, Inverted(sorted));
  history.other_order = std::move(sorted);
  history.is_ordered_by_time = true;
  CountCaveat(history.caveats,
              "the events were ordered by their times, which contradict the lines");
}

void PlaceFaults(History& history, std::span<const FaultEvent> fault_events) {
  const auto place = [&](Time index) -> Time {
    const FaultEvent& event = fault_events[Slot(index)];
    if (!history.is_ordered_by_time || event.clock == kNever) return event.position;
    return std::ranges::lower_bound(history.moments, event.clock) - history.moments.begin();
  };
  for (Fault& fault : history.faults) {
    fault.at = fault.since = place(fault.at);
    if (fault.until != kNever) fault.until = std::max(fault.at, place(fault.until));
  }
}

}  // namespace

void OrderEvents(History& history, std::span<const FaultEvent> fault_events, EventClock clock) {
  std::vector<Time>& moments = history.moments;
  const TimeSpread spread = SpreadOf(moments);
  const bool is_usable = HasUsableTimes(history);
  const bool was_set_back = clock == EventClock::kWall && !spread.is_jitter();
  if (spread.step_back > 0 && is_usable) {
    ResolveContradiction(history, spread.is_jitter() || was_set_back);
  }
  if (spread.step_back > 0 && !is_usable) {
    CountCaveat(history.caveats,
                "times that contradict the order of the lines were ignored, because some are "
                "missing or go back within an operation");
  }
  PlaceFaults(history, fault_events);
  if (!is_usable || was_set_back || spread.duration < 1'000) return moments.clear();
  const Time first = moments.front();
  for (Time& moment : moments) moment = (moment - first) / 1'000;
}

}  // namespace quorate::check
