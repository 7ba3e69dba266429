#include "jepsen/check/invariants/follower_faults.h"

#include <algorithm>
#include <array>
#include <span>
#include <string_view>

#include "jepsen/check/invariants/catch_up.h"

namespace quorate::check {
namespace {

// These two lists have the faults that can hit a follower, and affect only the nodes that they
// name. Others name a node for another reason, as `bridge` and `transfer` do.
//
// After one of these, a node that has caught up is healthy.
constexpr auto kPassingFaults = std::to_array<std::string_view>(
    {"pause-one", "pause-minority", "kill-one", "kill-minority", "kill-returning", "torn-write",
     "power-loss", "disk-eio", "disk-glitch", "disk-stuck", "disk-slow", "slow-syncs", "halves",
     "pause-follower", "hang-follower", "lag-follower"});
// After one of these, it may still restart itself, reconnect or wait for its promotion.
constexpr auto kLingeringFaults = std::to_array<std::string_view>(
    {"disk-full", "file-hang", "read-glitch", "bad-sector", "mtu", "replace", "members"});

// With fewer voters, the others are no majority.
constexpr std::uint32_t kFewestVoters = 3;

bool IsAmong(std::span<const std::string_view> names, const Fault& fault) {
  return std::ranges::find(names, fault.name) != names.end();
}

// Whether another node led on both sides of the fault's start, and the faulty node did not take
// over before its end. The faulty node's own samples are ignored.
bool HitsFollower(std::span<const Sample> samples, const Fault& fault) {
  const std::uint32_t victim = fault.nodes.front();
  const std::span<const Sample> later = SamplesFrom(samples, fault.at);
  const std::span<const Sample> earlier = samples.first(samples.size() - later.size());
  const auto before = std::find_if(earlier.rbegin(), earlier.rend(),
                                   [&](const Sample& one) { return one.node != victim; });
  if (before == earlier.rend() || before->leader == 0 || before->leader == victim) return false;
  const auto after = std::ranges::find(later, before->leader, &Sample::node);
  if (after == later.end() || after->leader != before->leader) return false;
  const auto during = later.first(later.size() - SamplesFrom(later, fault.until).size());
  return std::ranges::none_of(
      during, [&](const Sample& one) { return one.node != victim && one.leader == victim; });
}

}  // namespace

FollowerFaults::FollowerFaults(const Index& index, Time recovery) : recovery_(recovery) {
  const History& history = index.history();
  if (history.nodes < kFewestVoters) return;
  const std::vector<Sample> samples = SamplesByTime(history);
  for (const Fault& fault : history.faults) {
    if (fault.nodes.empty()) continue;
    const Time recovered = RecoveredAt(fault, recovery);
    Impairment& impairment = impairments_.emplace_back(Impairment{&fault, 0, recovered, recovered});
    const bool passes = IsAmong(kPassingFaults, fault);
    const bool is_confined =
        fault.nodes.size() == 1 && (passes || IsAmong(kLingeringFaults, fault));
    if (!is_confined || !HitsFollower(samples, fault)) continue;
    impairment.follower = fault.nodes.front();
    if (passes) impairment.caught_up = CaughtUpAt(index, samples, fault, recovered);
  }
}

const Fault* FollowerFaults::FaultAt(Time time) const {
  const auto active = std::ranges::find_if(impairments_, [&](const Impairment& one) {
    const Fault& fault = *one.fault;
    return one.follower != 0 && std::max(fault.at, fault.since) < time && time < fault.until;
  });
  return active == impairments_.end() ? nullptr : active->fault;
}

const Fault* FollowerFaults::OnlyFaultOf(const Operation& op) const {
  const Fault* active = FaultAt(op.invoked);
  if (active == nullptr) return nullptr;
  const bool is_excused = std::ranges::any_of(
      impairments_, [&](const Impairment& one) { return Excuses(one, active->nodes.front(), op); });
  return is_excused ? nullptr : active;
}

Time FollowerFaults::FirstWiderFault() const {
  Time first = kNever;
  for (const Impairment& one : impairments_) {
    const Time at = one.fault->at;
    const auto is_still_sick = [&](const Impairment& other) {
      return other.follower != one.follower && other.fault->at <= at && at < other.caught_up;
    };
    if (one.follower == 0 || std::ranges::any_of(impairments_, is_still_sick)) {
      first = std::min(first, at);
    }
  }
  return first;
}

bool FollowerFaults::Excuses(const Impairment& other, std::uint32_t follower,
                             const Operation& op) const {
  const Time ended = std::min(op.returned, op.gave_up);
  if (other.fault->at > (ended == kNever ? op.invoked + recovery_ : ended)) return false;
  // A client may reconnect long after the node has caught up.
  if (op.node != 0 && op.node == other.follower) return op.invoked <= other.recovered;
  return other.follower != follower && op.invoked <= other.caught_up;
}

}  // namespace quorate::check
