// Brings what was written in memory to RocksDB, beside the work.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <thread>

#include "base/result.h"
#include "storage/state/engine.h"
#include "storage/state/layers.h"
#include "storage/state/published_position.h"

namespace quorate::storage {

class Ingest;

// Thread-safe.
class Flusher {
 public:
  // `taken` is called, on the flusher's thread, when RocksDB has a layer and nobody reads it here
  // any more in a moment.
  Flusher(std::shared_ptr<const Engine> engine, std::shared_ptr<Layers> layers,
          std::uint64_t layer_bytes, raft::Position flushed,
          std::function<void(const Layer&)> taken);
  ~Flusher();
  Flusher(const Flusher&) = delete;
  Flusher& operator=(const Flusher&) = delete;

  // Before a batch: begins with an empty layer if this one is full, once the one before has gone.
  // kNoSpace: it cannot go.
  Status MakeRoom();
  bool HasRoom() const { return layers_->unfrozen_bytes() < layer_bytes_; }
  // What was written before the call is durable on return. kNoSpace: try again later.
  Status Flush();
  raft::Position flushed() const { return flushed_.Get(); }

 private:
  Status TryOnce(std::unique_lock<std::mutex>& lock);
  void Run(const std::stop_token& stop);
  Status TakeFrozen(Ingest& ingest, const std::stop_token& stop);
  void WaitForCompactions(const std::stop_token& stop) const;

  const std::shared_ptr<const Engine> engine_;
  const std::shared_ptr<Layers> layers_;
  const std::uint64_t layer_bytes_;
  const std::function<void(const Layer&)> taken_;
  PublishedPosition flushed_;

  std::mutex mutex_;
  std::condition_variable_any changed_;
  bool wanted_ = false;
  std::uint64_t attempts_ = 0;
  Status last_;  // attempt
  std::jthread thread_;
};

}  // namespace quorate::storage
