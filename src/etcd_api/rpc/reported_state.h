// The newest state of the store that this port has reported to any client.
//
// An etcd member answers only from its own state, and only after it has caught up since its start.
// Its serializable reads therefore never go backwards. Here the leader answers many calls before
// this node has applied their revisions, so a serializable read must ask for the reported state.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>

#include "client/proto/limits.h"
#include "quorate/level.h"
#include "src/etcd_api/rpc/atomic_max.h"
#include "src/gateway/message/shared_objects.h"

namespace quorate::etcd_api {

// All threads of the port share the state. A read writes to it only if it has seen a newer
// revision.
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

  explicit ReportedState(gateway::SharedObjects& shared) : state_(shared.Get<State>()) {}

  // `revision` must be committed. Exchange::SetHeader() calls this for every response.
  void Record(std::uint64_t revision) { RaiseTo(state_->revision, revision); }
  // For an error that reveals the leader's state, but has no revision.
  void RecordCurrentState() { RaiseTo(state_->time, Clock::now()); }

  std::uint64_t revision() const { return state_->revision; }
  Gap gap() const {
    const Clock::time_point time = state_->time;
    return {MissingRevision(), time == kNoTime ? std::nullopt : std::optional(time)};
  }
  // For a read whose keys are current anyway, so that only the revision in its header could go
  // backwards. Errors have no revision, but the previous process may have reported any.
  Gap revision_gap() const { return state_->caught_up ? Gap{MissingRevision()} : gap(); }

  // This node has served a read that included `gap`, from its state at `applied`.
  void OnLocalRead(const Gap& gap, std::uint64_t applied) {
    RaiseTo(state_->applied, applied);
    if (!gap.time) return;
    state_->caught_up = true;
    Clock::time_point included = *gap.time;
    state_->time.compare_exchange_strong(included, kNoTime);
  }

 private:
  static constexpr Clock::time_point kNoTime = Clock::time_point::min();

  struct State {
    std::atomic<std::uint64_t> revision = 0;
    std::atomic<std::uint64_t> applied = 0;
    // With everything that was committed before this process started.
    std::atomic<bool> caught_up = false;
    // The previous process may have reported anything that was committed before this one started.
    std::atomic<Clock::time_point> time = Clock::now();
  };

  std::uint64_t MissingRevision() const {
    const std::uint64_t reported = state_->revision;
    return reported > state_->applied ? reported : 0;
  }

  std::shared_ptr<State> state_;
};

}  // namespace quorate::etcd_api
