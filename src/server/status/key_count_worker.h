// Keeps the number of keys current on a thread of its own, which uses about 1% of a core.
#pragma once

#include <functional>
#include <future>
#include <memory>
#include <optional>

#include "raft/types.h"
#include "src/server/util/worker.h"
#include "storage/state/watch/key_counter.h"

namespace quorate::server {

// Event loop thread only. No method waits for the worker, except the destructor.
class KeyCountWorker {
 public:
  // Called once a second. Starts the next step if it is due. `state` was current at `as_of`.
  void Sweep(std::shared_ptr<const storage::StateMachine> state, raft::Time as_of);
  // The latest complete count.
  const std::optional<storage::KeyCount>& Latest();

 private:
  struct StepResult {
    std::optional<storage::KeyCount> count;
    raft::Duration pause{0};
    raft::Time ended{0};
  };
  void CollectStep();
  // Runs on the worker.
  StepResult RunStep(const std::shared_ptr<const storage::StateMachine>& state, raft::Time as_of);

  std::optional<storage::KeyCount> latest_;
  std::future<StepResult> step_;  // valid until its result is collected
  raft::Time next_step_{0};

  // Only the worker uses these two.
  storage::KeyCounter counter_;
  std::weak_ptr<const storage::StateMachine> counted_;  // a snapshot install replaces it

  Worker worker_{"key count", [](const std::function<void()>& /*done*/) {}};
};

}  // namespace quorate::server
