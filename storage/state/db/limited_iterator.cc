#include "storage/state/db/limited_iterator.h"

#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>

#include "storage/state/env/disk_reads.h"

namespace quorate::storage {
namespace {

// Old versions count too. RocksDB seeks past those of a key after eight of them
// (max_sequential_skip_in_iterations), so a move passes several keys before it pauses.
constexpr std::uint64_t kSkipsPerPause = 64;
// Commands mostly pass more rows than this to delete them, so their blocks are not needed again.
constexpr std::uint64_t kMaxCachedRows = 1024;

void SeekBelow(rocksdb::Iterator& rows, std::string_view bound) {
  if (bound.empty()) return rows.SeekToLast();
  rows.SeekForPrev(rocksdb::Slice(bound));
  if (rows.Valid() && rows.key().ToStringView() == bound) rows.Prev();
}

}  // namespace

LimitedIterator::LimitedIterator(const Engine& engine, Family family, rocksdb::ReadOptions read,
                                 std::string_view end, bool pauses, KeyOrder order,
                                 std::unique_ptr<TableIterator> spare)
    : family_(family),
      order_(order),
      pauses_(pauses),
      max_skips_(pauses || limit_ == nullptr ? SkipLimit::kOnlyCount : limit_->max_per_cursor()),
      skipped_by_thread_(rocksdb::get_perf_context()->internal_delete_skipped_count) {
  if (rocksdb::GetPerfLevel() < rocksdb::kEnableCount) rocksdb::SetPerfLevel(rocksdb::kEnableCount);
  read.max_skippable_internal_keys = pauses ? kSkipsPerPause : max_skips_;
  // The last user of a compacted table would otherwise delete its file.
  read.background_purge_on_iterator_cleanup = pauses || NoWaiting::Current() != nullptr;
  const bool reused = spare != nullptr && spare->TrySetBound(end);
  base_ =
      reused ? std::move(spare) : std::make_unique<TableIterator>(engine, family, read, end, order);
}

void LimitedIterator::Seek(std::string_view start) {
  if (!order_.descending) return SeekLowest(start);
  const std::uint64_t before = skipped_by_thread_;
  SeekBelow(base_->rows(), start);
  FinishMove(skipped_by_thread_ - before);
}

// Each seek may load the same large block next to the range, so seeks always use the cache.
void LimitedIterator::SeekLowest(std::string_view first) {
  steps_ = 0;
  if (pauses_) base_->SetFillsCache(true);
  const std::uint64_t before = skipped_by_thread_;
  base_->rows().Seek(rocksdb::Slice(first));
  FinishMove(skipped_by_thread_ - before);
}

void LimitedIterator::Next() {
  const std::uint64_t before = skipped_by_thread_;
  if (pauses_ && ++steps_ == kMaxCachedRows) {
    const std::string successor = std::string(key()) + '\0';
    base_->SetFillsCache(false);
    base_->rows().Seek(successor);
  } else {
    order_.descending ? base_->rows().Prev() : base_->rows().Next();
  }
  FinishMove(skipped_by_thread_ - before);
}

// The memtables have their own count. RocksDB runs ahead of them, and could otherwise use up the
// limit before the cursor has passed its first key.
bool LimitedIterator::MaySkip(std::string_view name) {
  if (ReachesLimit(skipped_in_memtables_)) {
    limit_->StopAt(family_, name);
    return false;
  }
  ++skipped_in_memtables_;
  if (limit_ != nullptr) limit_->Count(1);
  return true;
}

void LimitedIterator::FinishMove(std::uint64_t skipped) {
  skipped_in_tables_ += skipped;
  if (limit_ != nullptr) limit_->Count(skipped);
  if (base_->rows().Valid()) {
    state_ = ReachesLimit(skipped_in_tables_) ? State::kStopped : State::kAtRow;
    if (state_ == State::kStopped) reached_ = base_->rows().key().ToStringView();
  } else if ((pauses_ || max_skips_ != SkipLimit::kOnlyCount) &&
             base_->rows().status().IsIncomplete() &&
             base_->rows().GetProperty("rocksdb.iterator.internal-key", &reached_).ok()) {
    state_ = pauses_ ? State::kPaused : State::kStopped;
  } else {
    state_ = base_->rows().status().ok() ? State::kExhausted : State::kFailed;
  }
  if (state_ == State::kStopped) limit_->StopAt(family_, reached_);
}

}  // namespace quorate::storage
