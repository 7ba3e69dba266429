// The newest state of the store that this port has reported to any client.
//
// An etcd member answers only from its own state, and only after it has caught up since its start.
// Its serializable reads therefore never go backwards. Here the leader answers many calls before
// this node has applied their revisions, so a serializable read must ask for the reported state.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "client/proto/limits.h"
#include "quorate/level.h"

namespace quorate::etcd_api {

class ReportedState {
 public:
  using Clock = std::chrono::steady_clock;

  // The part of the reported state that this node is not yet known to have applied.
  struct Gap {
    std::uint64_t revision = 0;
    std::optional<Clock::time_point> time{};  // everything that was committed by then

    // The level of a read that starts now and includes the gap.
    Level ToLevel(Clock::time_point now) const {
      using std::chrono::microseconds;
      Level level = revision != 0 ? AtLeast(Token{.index = revision}) : kEventual;
      if (!time) return level;
      level.max_age = std::clamp(std::chrono::floor<microseconds>(now - *time), microseconds(1),
                                 microseconds(wire::kMaxAgeUs));
      return level;
    }
  };

  // `revision` must be committed. Exchange::SetHeader() calls this for every response.
  void Record(std::uint64_t revision) { revision_ = std::max(revision_, revision); }
  // For an error that reveals the leader's state, but has no revision.
  void RecordCurrentState() { time_ = Clock::now(); }

  std::uint64_t revision() const { return revision_; }
  Gap gap() const { return {revision_ > applied_ ? revision_ : 0, time_}; }
  // For a read whose keys are current anyway, so that only the revision in its header could go
  // backwards. Errors have no revision, but the previous process may have reported any.
  Gap revision_gap() const { return caught_up_ ? Gap{gap().revision} : gap(); }

  // This node has served a read that included `gap`, from its state at `applied`.
  void OnLocalRead(const Gap& gap, std::uint64_t applied) {
    applied_ = std::max(applied_, applied);
    if (gap.time) caught_up_ = true;
    if (gap.time == time_) time_.reset();
  }

 private:
  std::uint64_t revision_ = 0;
  std::uint64_t applied_ = 0;
  bool caught_up_ = false;  // with everything that was committed before this process started
  // The previous process may have reported anything that was committed before this one started.
  std::optional<Clock::time_point> time_ = Clock::now();
};

}  // namespace quorate::etcd_api
