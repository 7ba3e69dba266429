#include "storage/state/db/limited_iterator.h"

#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>

#include <cstdint>
#include <string>
#include <utility>

#include "base/assert.h"
#include "storage/state/skip_limit.h"

namespace quorate::storage {
namespace {

// Ends without an error when it reaches the limit. RocksDB enforces the limit within one move, and
// this class across moves.
class LimitedIterator final : public rocksdb::Iterator {
 public:
  LimitedIterator(std::unique_ptr<rocksdb::Iterator> base, Family family, SkipLimit& limit)
      : base_(std::move(base)), family_(family), limit_(limit) {
    if (rocksdb::GetPerfLevel() < rocksdb::kEnableCount)
      rocksdb::SetPerfLevel(rocksdb::kEnableCount);
  }

  bool Valid() const override { return valid_; }
  rocksdb::Slice key() const override { return base_->key(); }
  rocksdb::Slice value() const override { return base_->value(); }
  rocksdb::Status status() const override {
    return stopped_ ? rocksdb::Status::OK() : base_->status();
  }
  void Seek(const rocksdb::Slice& target) override {
    Move([&] { base_->Seek(target); });
  }
  void Next() override {
    Move([&] { base_->Next(); });
  }
  void SeekToFirst() override { Unsupported(); }
  void SeekToLast() override { Unsupported(); }
  void SeekForPrev(const rocksdb::Slice& /*target*/) override { Unsupported(); }
  void Prev() override { Unsupported(); }

  // The memtables have their own count. RocksDB runs ahead of them, and could otherwise use up the
  // limit before the cursor has passed its first key.
  bool MaySkip(std::string_view name) {
    if (ReachesLimit(skipped_in_memtables_)) {
      limit_.StopAt(family_, name);
      return false;
    }
    ++skipped_in_memtables_;
    limit_.Count(1);
    return true;
  }

 private:
  static void Unsupported() { QUORATE_ASSERT(false, "a cursor only moves forward from a key"); }

  bool ReachesLimit(std::uint64_t rows) const {
    return limit_.max_per_cursor() != SkipLimit::kOnlyCount && rows >= limit_.max_per_cursor();
  }
  void Count(std::uint64_t rows) {
    skipped_ += rows;
    limit_.Count(rows);
  }

  template <typename Step>
  void Move(Step step) {
    const std::uint64_t before = counters_.internal_delete_skipped_count;
    step();
    Count(counters_.internal_delete_skipped_count - before);
    valid_ = base_->Valid();
    if (valid_ && ReachesLimit(skipped_)) return StopAt(base_->key().ToStringView());
    std::string reached;
    if (!valid_ && base_->status().IsIncomplete() &&
        base_->GetProperty("rocksdb.iterator.internal-key", &reached).ok()) {
      StopAt(reached);
    }
  }

  void StopAt(std::string_view name) {
    limit_.StopAt(family_, name);
    stopped_ = true;
    valid_ = false;
  }

  const std::unique_ptr<rocksdb::Iterator> base_;
  const Family family_;
  SkipLimit& limit_;
  const rocksdb::PerfContext& counters_ = *rocksdb::get_perf_context();
  std::uint64_t skipped_ = 0;  // in RocksDB
  std::uint64_t skipped_in_memtables_ = 0;
  bool valid_ = false;
  bool stopped_ = false;
};

}  // namespace

std::unique_ptr<rocksdb::Iterator> NewLimitedIterator(const Engine& engine, Family family,
                                                      rocksdb::ReadOptions read) {
  SkipLimit* const limit = SkipLimit::Current();
  if (limit != nullptr) read.max_skippable_internal_keys = limit->max_per_cursor();
  std::unique_ptr<rocksdb::Iterator> base(engine.db->NewIterator(read, &engine.Of(family)));
  if (limit == nullptr) return base;
  return std::make_unique<LimitedIterator>(std::move(base), family, *limit);
}

bool MaySkipTombstone(rocksdb::Iterator& iterator, std::string_view name) {
  if (SkipLimit::Current() == nullptr) return true;
  return static_cast<LimitedIterator&>(iterator).MaySkip(name);
}

}  // namespace quorate::storage
