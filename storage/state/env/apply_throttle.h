// Limits how fast the applier fills the memtable while flushes or compactions are behind.
//
// This folder holds what tunes RocksDB and adapts it to its environment. Reading order:
//
//   apply_throttle.h            slows foreground writes down
//   background_rate_limiter.h   slows flushes and compactions down
//   background_pause.h          suspends them during a long batch of commands
//   base_level.h                limits how many keys a compaction rewrites
//   page_cache.h                reads that must not wait for the disk
//   cached_reads.h              reads that mostly bypass the block cache
//   translated_errors.h         lets RocksDB cope with disk quotas and without hard links
//   table_deletion_guard.h      keeps table files after a failed sync of the manifest
//   table_samples.h             samples in each table file, for estimating garbage
//   table_splitter.h            splits the output of a compaction at chosen keys
//   engine_log.h                RocksDB's own log file
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace quorate::storage {

// The applier is slowed down from this many level-0 files on. Flushes block at kMaxFiles.
inline constexpr std::int64_t kSlowdownFiles = 12;
inline constexpr std::int64_t kMaxFiles = 20;

// There are two reserves: the level-0 files from kSlowdownFiles to kMaxFiles, and a quarter of a
// table by which a full table may grow while the previous one is still being flushed. The allowed
// rate falls with the square of the share that is left of a reserve. That share therefore shrinks
// only like 1/t, and the reserve outlasts even a very slow flush or compaction.
class ApplyThrottle {
 public:
  using Seconds = std::chrono::duration<double>;
  static constexpr Seconds kMaxDelay{0.2};

  ApplyThrottle(std::uint64_t table_limit, std::uint64_t table_bytes, std::int64_t level0_files) {
    const auto limit = static_cast<double>(std::max<std::uint64_t>(table_limit, 1));
    const double filled = static_cast<double>(table_bytes) / limit;
    if (filled >= 1) Limit((filled - 1) / kTableReserve, limit * kTableReserve / kFlushSeconds);
    if (level0_files >= kSlowdownFiles) {
      constexpr auto kFiles = static_cast<double>(kMaxFiles - kSlowdownFiles);
      const double used = static_cast<double>(level0_files - kSlowdownFiles) + filled;
      Limit(used / kFiles, limit * kFiles / kCompactionSeconds);
    }
  }

  // The size at which the applier must wait for the flush after all.
  static std::uint64_t HardLimit(std::uint64_t table_limit) {
    return table_limit +
           static_cast<std::uint64_t>(static_cast<double>(table_limit) * kTableReserve);
  }

  // The used share of the scarcer reserve, from 0 to 1.
  double pressure() const { return pressure_; }
  // The time from the start of a batch that added `bytes` to the start of the next one.
  Seconds Delay(std::uint64_t bytes) const {
    return std::min(kMaxDelay, seconds_per_byte_ * static_cast<double>(bytes));
  }

 private:
  static constexpr double kTableReserve = 0.25;
  // Half of each reserve is used after this long.
  static constexpr double kFlushSeconds = 1;
  static constexpr double kCompactionSeconds = 4;

  void Limit(double used, double initial_bytes_per_second) {
    const double left = std::max(1 - used, 1e-6);
    pressure_ = std::max(pressure_, std::min(used, 1.0));
    seconds_per_byte_ =
        std::max(seconds_per_byte_, Seconds(1 / (initial_bytes_per_second * left * left)));
  }

  double pressure_ = 0;
  Seconds seconds_per_byte_{0};
};

}  // namespace quorate::storage
