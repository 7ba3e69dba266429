#include "storage/state/flusher.h"

#include <pthread.h>

#include <chrono>
#include <string>
#include <utility>

#include "storage/state/ingest.h"

namespace quorate::storage {
namespace {

// RocksDB holds up no files that it takes in, however many it has.
constexpr int kMostFiles = 20;
constexpr std::chrono::milliseconds kLookAgain{20};

}  // namespace

Flusher::Flusher(std::shared_ptr<const Engine> engine, std::shared_ptr<Layers> layers,
                 std::uint64_t layer_bytes, raft::Position flushed,
                 std::function<void(const Layer&)> taken)
    : engine_(std::move(engine)),
      layers_(std::move(layers)),
      layer_bytes_(layer_bytes),
      taken_(std::move(taken)),
      flushed_(flushed),
      thread_([this](const std::stop_token& stop) { Run(stop); }) {}

Flusher::~Flusher() = default;

Status Flusher::MakeRoom() {
  if (HasRoom()) return {};
  std::unique_lock lock(mutex_);
  while (!layers_->Freeze()) {
    engine_->listener->pace().Hurry();
    QUORATE_RETURN_IF_ERROR(TryOnce(lock));
  }
  wanted_ = true;
  changed_.notify_all();
  return {};
}

Status Flusher::Flush() {
  const raft::Position wanted = layers_->applied();
  std::unique_lock lock(mutex_);
  while (flushed().index < wanted.index) {
    layers_->Freeze();
    QUORATE_RETURN_IF_ERROR(TryOnce(lock));
  }
  return {};
}

Status Flusher::TryOnce(std::unique_lock<std::mutex>& lock) {
  const std::uint64_t before = attempts_;
  wanted_ = true;
  changed_.notify_all();
  changed_.wait(lock, [&] { return attempts_ > before; });
  return last_;
}

void Flusher::Run(const std::stop_token& stop) {
  ::pthread_setname_np(::pthread_self(), "flush");
  StepBack();
  Ingest ingest(*engine_);
  std::unique_lock lock(mutex_);
  while (changed_.wait(lock, stop, [this] { return wanted_; })) {
    wanted_ = false;
    lock.unlock();
    Status status = TakeFrozen(ingest, stop);
    lock.lock();
    last_ = std::move(status);
    ++attempts_;
    changed_.notify_all();
  }
}

Status Flusher::TakeFrozen(Ingest& ingest, const std::stop_token& stop) {
  const std::shared_ptr<const Layer> layer = layers_->frozen();
  if (layer == nullptr) return {};
  WaitForCompactions(stop);
  BackgroundPace& pace = engine_->listener->pace();
  pace.BeginFlush(*engine_->db, layer->bytes());
  Status taken = ingest.Take(*layer, [this] { layers_->BeginIngest(); });
  pace.EndFlush(*engine_->db);
  if (!taken) return taken;
  flushed_.Set(layer->last);
  taken_(*layer);
  layers_->DropFrozen();
  return {};
}

void Flusher::WaitForCompactions(const std::stop_token& stop) const {
  while (NewFiles(*engine_->db) >= kMostFiles && !engine_->listener->failed() &&
         !stop.stop_requested()) {
    std::this_thread::sleep_for(kLookAgain);
  }
}

}  // namespace quorate::storage
