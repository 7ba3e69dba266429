#include "storage/state/db/memtable_layers.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "storage/state/db/engine.h"

namespace quorate::storage {
namespace {

// The number of keys whose memory is prefetched together.
constexpr std::size_t kPrefetchBatch = 16;

// Returns the size of the layers whose number is below `counted`, and lowers that. Called for views
// from newest to oldest, it counts each layer once, because an older view never has a layer that is
// newer than all layers of a newer view.
std::uint64_t CountOlderLayers(const std::vector<std::shared_ptr<const Layer>>& newest_first,
                               std::uint64_t& counted) {
  std::uint64_t bytes = 0;
  for (const auto& layer : newest_first) {
    if (layer->number >= counted) continue;
    counted = layer->number;
    bytes += layer->bytes();
  }
  return bytes;
}

std::shared_ptr<Layer> CopyLayerAt(const Layer& layer, raft::Index index) {
  auto copy = std::make_shared<Layer>(layer.number);
  for (const Family family : {Family::kRecords, Family::kRows}) {
    for (const Memtable::Key* key : layer[family].keys()) {
      if (const Memtable::Version* version = key->At(index)) {
        (*copy)[family].Put(key->text(), key->hash, version->at, version->stored(), 0);
      }
    }
  }
  return copy;
}

}  // namespace

MemtableLayers::MemtableLayers(raft::Position applied, std::uint64_t max_retained_bytes,
                               std::uint64_t max_checked_bytes)
    : max_retained_bytes_(max_retained_bytes),
      max_checked_bytes_(max_checked_bytes),
      applied_(applied) {}

std::uint64_t MemtableLayers::bytes() const {
  const MutexLock lock(mutex_);
  return active_->bytes() + (frozen_ ? frozen_->bytes() : 0);
}

std::uint64_t MemtableLayers::retained_bytes() const {
  const MutexLock lock(mutex_);
  std::uint64_t retained = 0;
  std::uint64_t counted = (frozen_ ? *frozen_ : *active_).number;
  std::for_each(views_.rbegin(), views_.rend(),
                [&](const auto& view) { retained += CountOlderLayers(view.layers, counted); });
  return retained;
}

std::uint64_t MemtableLayers::active_bytes() const {
  const MutexLock lock(mutex_);
  return active_->bytes();
}

std::uint64_t MemtableLayers::frozen_bytes() const {
  const MutexLock lock(mutex_);
  return frozen_ ? frozen_->bytes() : 0;
}

void MemtableLayers::Write(std::span<const StoredChange> changes, raft::Position position) {
  const MutexLock lock(mutex_);
  Put(changes, position.index, view_indexes_.empty() ? 0 : *view_indexes_.rbegin());
  written_ahead_ = false;
  applied_.Set(position);
}

// Readers are still at the applied position, so its versions are kept as if it had a view.
void MemtableLayers::WriteAhead(std::span<const StoredChange> changes, raft::Index index) {
  const MutexLock lock(mutex_);
  Put(changes, index, applied_.Get().index);
  written_ahead_ = true;
}

// A memtable cannot remove a key, so a copy replaces the layer. Only the caller changes or freezes
// that layer, so the copy needs no lock, and readers do not wait for it.
void MemtableLayers::AbandonEntry() {
  std::shared_ptr<Layer> tainted;  // destroyed after the lock is released
  {
    const MutexLock lock(mutex_);
    if (!std::exchange(written_ahead_, false)) return;
    tainted = active_;
  }
  std::shared_ptr<Layer> clean = CopyLayerAt(*tainted, applied_.Get().index);
  const MutexLock lock(mutex_);
  active_ = std::move(clean);
}

void MemtableLayers::Put(std::span<const StoredChange> changes, raft::Index at,
                         raft::Index newest_view) {
  for (; !changes.empty(); changes = changes.subspan(std::min(kPrefetchBatch, changes.size()))) {
    PutGroup(changes.first(std::min(kPrefetchBatch, changes.size())), at, newest_view);
  }
}

// Cache misses dominate the cost of a put, so the memory of all changes is prefetched first.
void MemtableLayers::PutGroup(std::span<const StoredChange> changes, raft::Index at,
                              raft::Index newest_view) {
  std::array<std::uint64_t, kPrefetchBatch> hashes{};
  for (std::size_t i = 0; i < changes.size(); ++i) {
    hashes.at(i) = Memtable::Hash(changes[i].key);
    (*active_)[changes[i].family].PrefetchSlot(hashes.at(i));
  }
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const StoredChange& change = changes[i];
    (*active_)[change.family].PrefetchKey(hashes.at(i), change.key.size() + change.stored.size());
  }
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const StoredChange& change = changes[i];
    if (!change.deleted) EmptySpansOf(change.family).OnPut(change.key);
    if (!change.shared.empty()) {
      (*active_)[change.family].PutShared(change.key, hashes.at(i), at, change.shared, newest_view);
      continue;
    }
    const auto stored =
        change.deleted ? std::nullopt : std::optional<std::string_view>(change.stored);
    (*active_)[change.family].Put(change.key, hashes.at(i), at, stored, newest_view);
  }
}

void MemtableLayers::PrefetchRecords(std::span<const std::string_view> keys,
                                     std::size_t bytes) const {
  const MutexLock lock(mutex_);
  const Memtable& table = (*active_)[Family::kRecords];
  if (table.empty()) return;
  std::array<std::uint64_t, kPrefetchBatch> hashes{};
  while (!keys.empty()) {
    const std::size_t count = std::min(kPrefetchBatch, keys.size());
    for (std::size_t i = 0; i < count; ++i) {
      hashes.at(i) = Memtable::Hash(keys[i]);
      table.PrefetchSlot(hashes.at(i));
    }
    for (std::size_t i = 0; i < count; ++i) table.PrefetchKey(hashes.at(i), bytes);
    keys = keys.subspan(count);
  }
}

bool MemtableLayers::Freeze() {
  if (frozen() != nullptr) return false;
  const MutexLock batch(batch_mutex_);
  const MutexLock lock(mutex_);
  if (frozen_ != nullptr) return false;
  active_->last = applied_.Get();
  (*active_)[Family::kRows].Put(kAppliedKey, active_->last.index, EncodePosition(active_->last), 0);
  frozen_ = std::exchange(active_, std::make_shared<Layer>(active_->number + 1));
  return true;
}

std::shared_ptr<const Layer> MemtableLayers::frozen() const {
  const MutexLock lock(mutex_);
  return frozen_;
}

void MemtableLayers::DropFrozen() {
  // Freeing a layer is slow, so `dropped` is destroyed after the lock is released.
  std::vector<std::shared_ptr<const Layer>> dropped;
  const MutexLock lock(mutex_);
  dropped.push_back(std::exchange(frozen_, nullptr));
  ExpireOldViews(Lifetime::kScan, max_retained_bytes_, dropped);
  ExpireOldViews(Lifetime::kCheck, max_checked_bytes_, dropped);
}

void MemtableLayers::ExpireOldViews(Lifetime kind, std::uint64_t max_bytes,
                                    std::vector<std::shared_ptr<const Layer>>& dropped) {
  std::uint64_t retained = 0;
  std::uint64_t counted = active_->number;
  for (auto view = views_.end(); view != views_.begin();) {
    --view;
    if (view->lifetime != kind) continue;
    retained += CountOlderLayers(view->layers, counted);
    if (retained <= max_bytes) continue;
    std::move(view->layers.begin(), view->layers.end(), std::back_inserter(dropped));
    view->layers.clear();
  }
}

std::vector<std::shared_ptr<const Layer>> MemtableLayers::NewestFirst() const {
  std::vector<std::shared_ptr<const Layer>> layers{active_};
  if (frozen_ != nullptr) layers.push_back(frozen_);
  return layers;
}

MemtableLayers::Stack MemtableLayers::Current() const {
  const MutexLock lock(mutex_);
  return {applied_.Get(), NewestFirst(), &mutex_};
}

MemtableLayers::ReadPoint MemtableLayers::RegisterView(std::list<ViewState>::iterator& state,
                                                       Lifetime lifetime) {
  const MutexLock lock(mutex_);
  const raft::Position at = applied_.Get();
  state =
      views_.insert(views_.end(), {at, NewestFirst(), view_indexes_.insert(at.index), lifetime});
  return {at, active_->number};
}

void MemtableLayers::UnregisterView(std::list<ViewState>::iterator state) {
  std::list<ViewState> removed;  // destroyed after the lock is released
  const MutexLock lock(mutex_);
  view_indexes_.erase(state->index_entry);
  removed.splice(removed.begin(), views_, state);
}

}  // namespace quorate::storage
