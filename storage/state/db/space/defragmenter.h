// Decides when a DefragmentPass runs: on request, and while the database or its disk stays full.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>

#include "storage/state/db/engine.h"
#include "storage/state/db/memtable_layers.h"
#include "storage/state/db/space/defragment_pass.h"

namespace quorate::storage {

class Defragmenter {
 public:
  using Clock = std::chrono::steady_clock;

  // While writes are accepted, passes leave `min_free_bytes` of the disk free.
  Defragmenter(const Engine& engine, std::shared_ptr<const MemtableLayers> layers,
               std::uint64_t min_free_bytes);

  // Any thread may call these two. All requests that arrive during a pass share the next one.
  void Request() const { requested_ = true; }
  void OnFlushed(const Layer& layer);

  // Takes one step. `full` means that the node rejects writes for lack of space. For one thread.
  ReclaimStep Run(bool full, Clock::time_point now, const std::stop_token& stop);

 private:
  // A requested pass waits until the tables show the garbage that its caller has made.
  struct Awaited {
    std::optional<raft::Index> flushed{};
    std::optional<raft::Index> history_removed_below{};
  };

  // Returns the reason to wait, or nullopt if a requested pass can start.
  std::optional<ReclaimStep> AwaitRequest();
  bool IsDueWhileFull(Clock::time_point now) const;
  DefragmentPolicy ChoosePolicy(bool full) const;

  const Engine& engine_;
  const std::shared_ptr<const MemtableLayers> layers_;
  const std::uint64_t min_free_bytes_;
  mutable std::atomic<bool> requested_{false};
  std::atomic<bool> changed_{true};  // the keys or their history, since the last pass while full
  std::optional<Awaited> awaited_;
  std::optional<Clock::time_point> full_since_;
  std::optional<DefragmentPass> pass_;
  Clock::duration pass_work_{};
  Clock::time_point rests_until_;
};

}  // namespace quorate::storage
