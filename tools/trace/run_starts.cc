#include "tools/trace/run_starts.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <utility>

namespace quorate::tools {

RunStarts::RunStarts(const std::vector<LogIndex>& logs) {
  std::vector<Measurement> measurements;
  for (const LogIndex& log : logs) {
    for (const LogStretch& stretch : log.stretches) {
      if (!stretch.run) continue;
      Run& own = runs_[*stretch.run];
      if (!stretch.peer) continue;
      const auto& [peer_run, older, error] = *stretch.peer;
      Run& peer = runs_[peer_run];
      measurements.push_back({&own, &peer, stretch.uptime, older, error});
      own.links.emplace_back(&peer, -older);
      peer.links.emplace_back(&own, older);
    }
  }
  for (auto& [id, run] : runs_) {
    if (!run.grouped) AddGroup(run);
  }
  FollowDrift(std::move(measurements));
}

void RunStarts::AddGroup(Run& first) {
  first.grouped = true;
  for (std::vector<Run*> pending = {&first}; !pending.empty();) {
    Run& run = *pending.back();
    pending.pop_back();
    run.group = groups_;
    for (const auto& [other, later] : run.links) {
      if (std::exchange(other->grouped, true)) continue;
      other->rough_start = run.rough_start + later;
      pending.push_back(other);
    }
  }
  ++groups_;
}

void RunStarts::FollowDrift(std::vector<Measurement> measurements) {
  for (const Measurement& one : measurements) {
    const double deviation = std::abs(one.own->rough_start - one.older - one.peer->rough_start);
    one.own->drift += deviation;
    one.peer->drift += deviation;
  }
  std::ranges::stable_sort(
      measurements, {}, [](const Measurement& one) { return one.own->rough_start + one.uptime; });
  for (const Measurement& one : measurements) Reconcile(one);
}

// Moves one of the two runs so that the measurement holds. A run that drifts deviates from all its
// peers, and so has the larger sum. Of two equals, the one that fell behind moves forward.
void RunStarts::Reconcile(const Measurement& measurement) {
  const auto& [own, peer, uptime, older, error] = measurement;
  const auto start_of = [](const Run* run) { return run->starts.rbegin()->second; };
  if (own->starts.empty()) {
    own->starts[uptime] = peer->starts.empty() ? own->rough_start : start_of(peer) + older;
  }
  if (peer->starts.empty()) peer->starts[uptime + older] = start_of(own) - older;
  const double lag = start_of(peer) + older - start_of(own);
  if (std::abs(lag) <= error) return;
  if (own->drift != peer->drift ? own->drift > peer->drift : lag > 0) {
    own->starts.insert_or_assign(std::max(uptime, own->starts.rbegin()->first),
                                 start_of(own) + lag);
  } else {
    peer->starts.insert_or_assign(std::max(uptime + older, peer->starts.rbegin()->first),
                                  start_of(peer) - lag);
  }
}

double RunStarts::TimeOf(const NodeRun& run, double uptime) const {
  const std::map<double, double>& starts = runs_.at(run).starts;
  if (starts.empty()) return uptime;
  const auto later = starts.upper_bound(uptime);
  return uptime + (later == starts.begin() ? later : std::prev(later))->second;
}

}  // namespace quorate::tools
