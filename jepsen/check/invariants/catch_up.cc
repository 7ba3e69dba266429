#include "jepsen/check/invariants/catch_up.h"

#include <algorithm>

namespace quorate::check {
namespace {

// A node has caught up if it lacks only writes of this age, which allows for a distant region.
constexpr Time kUsualLag = 250'000;

}  // namespace

std::vector<Sample> SamplesByTime(const History& history) {
  std::vector<Sample> samples = history.samples;
  std::ranges::stable_sort(samples, {}, &Sample::at);
  return samples;
}

std::span<const Sample> SamplesFrom(std::span<const Sample> samples, Time from) {
  return {std::ranges::lower_bound(samples, from, {}, &Sample::at), samples.end()};
}

Time CaughtUpAt(const Index& index, std::span<const Sample> samples, const Fault& fault,
                Time at_latest) {
  for (const Sample& sample : SamplesFrom(samples, fault.until)) {
    if (sample.at >= at_latest) break;
    if (sample.node != fault.nodes.front() || sample.leader == 0) continue;
    if (index.SightAbove(sample.applied).at > sample.at - kUsualLag) return sample.at;
  }
  return at_latest;
}

}  // namespace quorate::check
