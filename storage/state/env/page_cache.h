// Lets a thread that must not wait read what the operating system already holds in memory.
#pragma once

#include <rocksdb/env.h>

#include <cstdint>
#include <optional>
#include <string>

namespace quorate::storage {

// Linux shortens an advice to the device's largest request, which is rarely below this size.
inline constexpr int kMaxAdviceBytes = 256 << 10;

struct FileOffset {
  std::uint64_t offset = 0;
  std::string path;

  bool operator==(const FileOffset&) const = default;
};

// While it lives, a read of a database's file on this thread fails with Busy where it would
// have to wait for the disk; where the operating system cannot tell, every read does. Takes effect
// on databases that use PageCacheEnv().
class NoWaiting {
 public:
  NoWaiting();
  ~NoWaiting();
  NoWaiting(const NoWaiting&) = delete;
  NoWaiting& operator=(const NoWaiting&) = delete;

  // The last read that failed because its data was not in the page cache.
  std::optional<FileOffset> miss;

 private:
  NoWaiting* before_;
};

// The default environment, but that its reads honour NoWaiting. Lives for ever.
rocksdb::Env* PageCacheEnv();

}  // namespace quorate::storage
