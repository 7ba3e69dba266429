// Reads from the nodes' status samples when a node had caught up after its fault.
#pragma once

#include <span>
#include <vector>

#include "jepsen/check/history/history.h"
#include "jepsen/check/invariants/index.h"

namespace quorate::check {

// The functions below take the samples in this order.
std::vector<Sample> SamplesByTime(const History& history);
std::span<const Sample> SamplesFrom(std::span<const Sample> samples, Time from);

// The latest time by which the fault's nodes must have recovered.
inline Time RecoveredAt(const Fault& fault, Time recovery) {
  return fault.until > kNever - recovery ? kNever : fault.until + recovery;
}

// The fault must have one node. Its samples can only shorten the time that the plan allows.
Time CaughtUpAt(const Index& index, std::span<const Sample> samples, const Fault& fault,
                Time at_latest);

}  // namespace quorate::check
