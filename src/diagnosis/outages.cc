// Finds past outages. A node's history is lost when it restarts, so missing data proves nothing: an
// outage needs evidence that too many voters were stopped, stalled or without a leader.
#include <algorithm>
#include <cmath>
#include <cstddef>
#include <functional>
#include <limits>

#include "src/diagnosis/diagnosis.h"
#include "src/diagnosis/events.h"

namespace quorate::diagnosis {
namespace {

constexpr double kSlotMs = 100;
constexpr auto kSlots = static_cast<std::size_t>(kHistoryMs / kSlotMs);
constexpr double kSampleMs = 1000;
constexpr double kFreshMs = 1000;
constexpr double kOrdinaryElectionMs = 3000;

// In ascending order of precedence.
enum class Availability : std::uint8_t { kUnknown, kLeaderless, kServing, kNotRunning };
struct Timeline {
  std::vector<Availability> slots;        // slot 0 is the present
  double unavailable_since = kHistoryMs;  // earlier if a known period crosses the oldest slot
};

void Mark(Timeline& timeline, const Period& period, Availability state) {
  const auto slot = [](double ago) {
    return static_cast<std::size_t>(std::lround(std::clamp(ago, 0.0, kHistoryMs) / kSlotMs));
  };
  for (std::size_t i = slot(period.ended); i < slot(period.began); ++i) {
    timeline.slots[i] = std::max(timeline.slots[i], state);
  }
  if (state != Availability::kServing && period.ended < kHistoryMs) {
    timeline.unavailable_since = std::max(timeline.unavailable_since, period.began);
  }
}

Timeline BuildTimeline(const Histories& nodes, const NodeHistory& node) {
  Timeline timeline{std::vector<Availability>(kSlots, Availability::kUnknown)};
  const std::vector<Stop> restarts = RestartsOf(nodes, node);
  for (const Stop& stop : restarts) {
    // A new process needs a moment to connect to its peers.
    Mark(timeline, {stop.down.began, stop.down.ended - kSampleMs / 2}, Availability::kNotRunning);
  }
  if (const auto stop = CurrentStopOf(nodes, node)) {
    Mark(timeline, stop->down, Availability::kNotRunning);
  }
  for (const Stall& stall : StallsOf(node, {kHistoryMs, 0})) {
    if (stall.period.length() >= kLongStallMs) {
      Mark(timeline, stall.period, Availability::kNotRunning);
    }
  }
  bool bootstrapped = !restarts.empty();
  for (const Sample& sample : node.samples()) {
    // The age of a node's data is the time since a majority last confirmed a leader.
    const auto age = NumberAt(*sample.json, "/age_ms");
    const bool leaderless = NumberAt(*sample.json, "/leader") == 0;
    bootstrapped = bootstrapped || age.has_value();
    if (leaderless && bootstrapped) {
      Mark(timeline, {sample.ago + age.value_or(kSampleMs), sample.ago - kSampleMs / 2},
           Availability::kLeaderless);
    } else if (age && *age < kFreshMs) {
      Mark(timeline, {sample.ago + *age + kSampleMs / 2, sample.ago + *age},
           Availability::kServing);
    }
  }
  return timeline;
}

// The number of voters in each state during one slot.
struct Census {
  std::size_t serving = 0;
  std::size_t not_running = 0;
  std::size_t unavailable = 0;  // not running or leaderless
};

Census TakeCensus(const std::vector<Timeline>& voters, std::size_t slot) {
  Census census;
  for (const Timeline& voter : voters) {
    const Availability state = voter.slots[slot];
    if (state == Availability::kServing) ++census.serving;
    if (state == Availability::kNotRunning) ++census.not_running;
    if (state == Availability::kNotRunning || state == Availability::kLeaderless) {
      ++census.unavailable;
    }
  }
  return census;
}

// Since when `blocking` voters are known to have been unavailable, if they are in the oldest slot.
double StartBeforeHistory(const std::vector<Timeline>& voters, std::size_t blocking) {
  std::vector<double> times;
  times.reserve(voters.size());
  for (const Timeline& voter : voters) times.push_back(voter.unavailable_since);
  std::ranges::sort(times, std::greater());
  return times[blocking - 1];
}

// Includes the voters for which there is no report.
std::size_t CountVoters(const Histories& nodes) {
  std::size_t most = 0;
  for (const NodeHistory& node : nodes) {
    const NodeStatus* status = node.status();
    if (status == nullptr) continue;
    std::size_t count = IsVoter(nodes, node) ? 1 : 0;
    for (const PeerStatus& peer : status->peers) {
      if (peer.member != "learner" && peer.member != "none") ++count;
    }
    most = std::max(most, count);
  }
  return most;
}

}  // namespace

std::vector<Period> EndedOutages(const Histories& nodes) {
  std::vector<Timeline> voters;
  for (const NodeHistory& node : nodes) {
    if (IsVoter(nodes, node)) voters.push_back(BuildTimeline(nodes, node));
  }
  const std::size_t size = std::max(voters.size(), CountVoters(nodes));
  const std::size_t blocking = size - size / 2;
  std::vector<Period> outages;
  std::optional<Period> open;
  double served = std::numeric_limits<double>::infinity();  // when a voter was last seen serving
  bool total = false;  // no voter was running at some time during `open`
  const auto close = [&] {
    if (open && (total || open->length() >= kOrdinaryElectionMs)) outages.push_back(*open);
    open.reset();
    total = false;
  };
  for (std::size_t slot = kSlots; slot-- > 0 && !voters.empty();) {
    const Census census = TakeCensus(voters, slot);
    const double ago = static_cast<double>(slot) * kSlotMs;
    if (census.serving > 0) {
      close();
      served = ago;
    } else if (census.unavailable >= blocking) {
      if (open && open->ended - ago > kOrdinaryElectionMs) close();
      if (!open) {
        open = Period{
            .began = slot + 1 == kSlots ? StartBeforeHistory(voters, blocking) : ago + kSlotMs,
            .at_least = served - ago > kOrdinaryElectionMs};
      }
      open->ended = ago;
      total = total || census.not_running == size;
    }
  }
  return outages;
}

}  // namespace quorate::diagnosis
