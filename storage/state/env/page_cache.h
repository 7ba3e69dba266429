// Reads tables through the operating system's page cache.
#pragma once

#include <rocksdb/env.h>

#include "storage/state/env/disk_reads.h"

namespace quorate::storage {

// Linux shortens an advice to the device's largest request, which is rarely below this size.
inline constexpr int kMaxAdviceBytes = 256 << 10;

// The default environment, except that its reads follow disk_reads.h. It is never destroyed.
rocksdb::Env* PageCacheEnv();

}  // namespace quorate::storage
