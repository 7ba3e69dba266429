// Passes the memory of flushed memtables on to the next ones. Fresh memory costs a page fault and
// the kernel's zeroing, which take longer than filling it.
#pragma once

#include <sys/mman.h>

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "client/common/mutex.h"
#include "storage/state/memory/huge_pages.h"

namespace quorate::storage {

// Thread-safe.
class BlockPool {
 public:
  static constexpr std::size_t kBlockBytes = 4 << 20;

  // The pool of this process, which is never destroyed.
  static BlockPool& Shared() {
    static auto* const pool = new BlockPool;
    return *pool;
  }

  // Blocks that are returned while the pool holds `bytes` are unmapped. The largest capacity
  // applies, because a repair opens a small database beside the serving one.
  void RaiseCapacity(std::size_t bytes) {
    const MutexLock lock(mutex_);
    max_blocks_ = std::max(max_blocks_, (bytes + kBlockBytes / 2) / kBlockBytes);
  }
  std::size_t bytes() {
    const MutexLock lock(mutex_);
    return blocks_.size() * kBlockBytes;
  }

  // Returns a block with arbitrary contents, or null if no memory can be mapped.
  HugePages Take() {
    const MutexLock lock(mutex_);
    if (blocks_.empty()) return MapHugePages(kBlockBytes);
    HugePages block = std::move(blocks_.back());
    blocks_.pop_back();
    return block;
  }

  // The kernel may reclaim the pages of a block until they are written again.
  void Return(HugePages block) {
    if (::madvise(block.get(), kBlockBytes, MADV_FREE) != 0) return;
    const MutexLock lock(mutex_);
    if (blocks_.size() < max_blocks_) blocks_.push_back(std::move(block));
  }

 private:
  Mutex mutex_;
  std::vector<HugePages> blocks_ QUORATE_GUARDED_BY(mutex_);
  std::size_t max_blocks_ QUORATE_GUARDED_BY(mutex_) = 0;
};

}  // namespace quorate::storage
