#include "src/server/protocol/stages.h"

#include <algorithm>
#include <iterator>
#include <numeric>

namespace quorate::server {

const char* ToString(Stage stage) {
  constexpr const char* kNames[] = {"stall", "gateway", "memory",  "serve", "global", "queue",
                                    "sync",  "quorum",  "confirm", "apply", "read",   "reply"};
  static_assert(std::size(kNames) == kStages);
  return kNames[static_cast<std::size_t>(stage)];
}

void Stages::Complete(raft::Duration total) {
  const raft::Duration explained =
      std::accumulate(durations_.begin(), durations_.end(), raft::Duration(0));
  (*this)[Stage::kReply] += std::max(total - explained, raft::Duration(0));
}

void Stages::MoveToStall(raft::Duration stalled) {
  const Stage longest = Longest();
  const raft::Duration kept = longest == Stage::kGlobal ? planned : raft::Duration(0);
  const raft::Duration moved = std::min(stalled, (*this)[longest] - kept);
  (*this)[longest] -= moved;
  (*this)[Stage::kStall] += moved;
}

Stage Stages::Longest() const {
  auto delays = durations_;
  delays[static_cast<std::size_t>(Stage::kGlobal)] -= planned;
  const auto* const longest = std::ranges::max_element(delays);
  if (*longest == raft::Duration(0)) return planned.count() > 0 ? Stage::kGlobal : Stage::kReply;
  return static_cast<Stage>(longest - delays.begin());
}

Stages StagesOf(const Milestones& milestones, raft::Time received, raft::Time now,
                const GlobalWait& global) {
  Stages stages;
  raft::Time since = received;
  // A stage takes no time if its milestone was reached during an earlier stage.
  const auto until = [&](Stage stage, raft::Time at) {
    const raft::Time end = at == raft::Time(0) ? now : std::clamp(at, since, now);
    stages[stage] = end - since;
    since = end;
  };
  if (global.released != raft::Time(0)) until(Stage::kGlobal, global.released);
  stages.planned = std::min(global.planned, stages[Stage::kGlobal]);
  until(Stage::kQueue, milestones.proposed);
  if (milestones.proposed == raft::Time(0)) return stages;
  until(Stage::kSync, milestones.synced);
  until(Stage::kQuorum, milestones.committed);
  until(Stage::kApply, now);
  return stages;
}

}  // namespace quorate::server
