// A RocksDB iterator that counts the deleted rows that it steps over, and can stop among them.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "storage/state/db/engine.h"
#include "storage/state/db/table_iterator.h"
#include "storage/state/readable_state.h"
#include "storage/state/skip_limit.h"

namespace quorate::storage {

// Ends without an error when it reaches the SkipLimit under which it was opened. RocksDB enforces
// the limit within one move, and this class across moves. For one thread.
class LimitedIterator {
 public:
  // Commands set `pauses`. The SkipLimit then only counts, each move pauses after a few dozen
  // deleted rows, and a long range bypasses the block cache. They only ascend. A `spare` must have
  // had the same options.
  LimitedIterator(const Engine& engine, Family family, rocksdb::ReadOptions read,
                  std::string_view end, bool pauses, KeyOrder order = kAscending,
                  std::unique_ptr<TableIterator> spare = nullptr);
  // Returns null after an error.
  std::unique_ptr<TableIterator> Release() && { return failed() ? nullptr : std::move(base_); }

  bool Valid() const { return state_ == State::kAtRow; }
  // A paused move has found no row below key(). Seek() continues it.
  bool paused() const { return state_ == State::kPaused; }
  // True at the end of the range and after an error. Otherwise key() says how far it has come.
  bool exhausted() const { return state_ == State::kExhausted || failed(); }
  bool failed() const { return state_ == State::kFailed; }
  std::string_view key() const { return Valid() ? base_->rows().key().ToStringView() : reached_; }
  std::string_view value() const { return base_->rows().value().ToStringView(); }
  rocksdb::Status status() const {
    return failed() ? base_->rows().status() : rocksdb::Status::OK();
  }
  // Moves to the first row after a bound (key_order.h).
  void Seek(std::string_view start);
  // Moves to the lowest row from `first` on, whatever the order.
  void SeekLowest(std::string_view first);
  void Next();

  // Counts a memtable's tombstone. Returns false if the cursor must end there.
  bool MaySkip(std::string_view name);
  std::uint64_t skipped() const { return skipped_in_tables_ + skipped_in_memtables_; }
  std::uint64_t skipped_in_memtables() const { return skipped_in_memtables_; }

 private:
  enum class State : std::uint8_t { kAtRow, kPaused, kStopped, kExhausted, kFailed };

  bool ReachesLimit(std::uint64_t rows) const {
    return max_skips_ != SkipLimit::kOnlyCount && rows >= max_skips_;
  }
  void FinishMove(std::uint64_t skipped);

  const Family family_;
  const KeyOrder order_;
  SkipLimit* const limit_ = SkipLimit::Current();  // may be null
  const bool pauses_;
  const std::uint64_t max_skips_;
  const std::uint64_t& skipped_by_thread_;
  std::unique_ptr<TableIterator> base_;
  std::uint64_t steps_ = 0;  // since the last seek
  State state_ = State::kExhausted;
  std::string reached_;
  std::uint64_t skipped_in_tables_ = 0;
  std::uint64_t skipped_in_memtables_ = 0;
};

}  // namespace quorate::storage
