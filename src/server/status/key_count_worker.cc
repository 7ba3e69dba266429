#include "src/server/status/key_count_worker.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "src/server/util/clock.h"

namespace quorate::server {
namespace {

// The pause after a step, as a multiple of its CPU time or of its duration, whichever is longer.
// The latter spares a slow disk.
constexpr int kKeyCountCpuFactor = 100;
constexpr int kKeyCountDurationFactor = 10;
// How much idle time later steps may count as their pause.
constexpr raft::Duration kKeyCountSavedPause = std::chrono::seconds(20);
// A step also takes long if the process is suspended during it.
constexpr raft::Duration kKeyCountMaxPause = std::chrono::minutes(1);

}  // namespace

void KeyCountWorker::Sweep(std::shared_ptr<const storage::StateMachine> state, raft::Time as_of) {
  CollectStep();
  if (step_.valid() || BootTime() < next_step_) return;
  const auto result = std::make_shared<std::promise<StepResult>>();
  step_ = result->get_future();
  worker_.Run(
      [this, result, state = std::move(state), as_of] { result->set_value(RunStep(state, as_of)); },
      {});
}

const std::optional<storage::KeyCount>& KeyCountWorker::Latest() {
  CollectStep();
  return latest_;
}

void KeyCountWorker::CollectStep() {
  if (!step_.valid() || step_.wait_for(raft::Duration(0)) != std::future_status::ready) return;
  const StepResult step = step_.get();
  if (step.count) latest_ = step.count;
  const raft::Time from = std::max(next_step_, step.ended - kKeyCountSavedPause);
  next_step_ = std::min(from + step.pause, step.ended + kKeyCountMaxPause);
}

KeyCountWorker::StepResult KeyCountWorker::RunStep(
    const std::shared_ptr<const storage::StateMachine>& state, raft::Time as_of) {
  const raft::Time began = BootTime();
  const raft::Duration cpu = ThreadCpuTime();
  // Unlike lock(), this cannot keep a replaced database open while its files are being removed.
  if (counted_.owner_before(state) || state.owner_before(counted_))
    counter_ = storage::KeyCounter();
  counted_ = state;
  const std::optional<storage::KeyCount> count = counter_.Step(*state, as_of);
  const raft::Time ended = BootTime();
  const raft::Duration pause = std::max(kKeyCountCpuFactor * (ThreadCpuTime() - cpu),
                                        kKeyCountDurationFactor * (ended - began));
  return {count, pause, ended};
}

}  // namespace quorate::server
