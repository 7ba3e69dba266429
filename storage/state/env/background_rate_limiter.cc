#include "storage/state/env/background_rate_limiter.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string>

#include "storage/state/env/sleeping_rate_limiter.h"

namespace quorate::storage {
namespace {

constexpr std::int64_t kMinBytesPerSecond = 32 << 20;
constexpr std::int64_t kMaxBytesPerSecond = std::int64_t{4} << 30;
constexpr std::int64_t kMaxSweepBytesPerSecond = 256 << 20;
constexpr std::int64_t kSecondsToCatchUp = 20;
constexpr std::int64_t kSecondsToFlush = 1;
constexpr std::int64_t kSecondsToSweep = 2;

std::int64_t ReadProperty(rocksdb::DB& db, const std::string& property) {
  std::uint64_t bytes = 0;
  db.GetAggregatedIntProperty(property, &bytes);
  return static_cast<std::int64_t>(bytes);
}

}  // namespace

std::int64_t CountLevel0Files(rocksdb::DB& db) {
  std::string text;
  std::int64_t files = 0;
  db.GetProperty(rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &text);
  std::from_chars(text.data(), text.data() + text.size(), files);
  return files;
}

BackgroundRateLimiter::BackgroundRateLimiter()
    : limiter_(std::make_shared<SleepingRateLimiter>(kMinBytesPerSecond)) {}

void BackgroundRateLimiter::BeginFlush(rocksdb::DB& db, std::uint64_t bytes) {
  flush_bytes_.store(static_cast<std::int64_t>(bytes), std::memory_order_relaxed);
  Adjust(db);
}

void BackgroundRateLimiter::SetSweepBacklog(rocksdb::DB& db, std::uint64_t bytes) {
  const auto backlog = static_cast<std::int64_t>(bytes);
  if (sweep_bytes_.exchange(backlog, std::memory_order_relaxed) != backlog) Adjust(db);
}

void BackgroundRateLimiter::Boost() {
  flush_bytes_.store(kMaxBytesPerSecond * kSecondsToFlush, std::memory_order_relaxed);
  limiter_->SetBytesPerSecond(kMaxBytesPerSecond);
}

void BackgroundRateLimiter::Adjust(rocksdb::DB& db) {
  using Properties = rocksdb::DB::Properties;
  const MutexLock lock(adjust_mutex_);
  level0_files_.store(CountLevel0Files(db), std::memory_order_relaxed);
  // The rate doubles with each extra level-0 file, because flushes block at kMaxFiles (20).
  const std::int64_t level0_rate = kMinBytesPerSecond << std::clamp<std::int64_t>(
                                       level0_files() - kLevel0CompactionTrigger, 0, 7);
  const std::int64_t to_compact = ReadProperty(db, Properties::kEstimatePendingCompactionBytes);
  pending_compaction_bytes_.store(static_cast<std::uint64_t>(to_compact),
                                  std::memory_order_relaxed);
  const std::int64_t to_flush = flush_bytes_.load(std::memory_order_relaxed);
  const std::int64_t sweep_rate = std::min(
      sweep_bytes_.load(std::memory_order_relaxed) / kSecondsToSweep, kMaxSweepBytesPerSecond);
  const std::int64_t rate =
      std::max({level0_rate, to_compact / kSecondsToCatchUp, to_flush / kSecondsToFlush});
  limiter_->SetBytesPerSecond(std::min(rate + sweep_rate, kMaxBytesPerSecond));
}

}  // namespace quorate::storage
