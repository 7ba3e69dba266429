// Measures the disk space of entries by building a table of them and discarding its bytes.
#pragma once

#include <rocksdb/iterator.h>
#include <rocksdb/options.h>

#include <cstdint>
#include <functional>
#include <stop_token>
#include <string_view>

namespace quorate::storage {

// Sets `bytes` to the size of a table with those remaining entries of `entry` whose keys `selects`
// accepts. It sleeps half of the time, to leave the disk and the CPU to clients.
rocksdb::Status MeasureTableSize(rocksdb::Options options, rocksdb::Iterator& entry,
                                 const std::function<bool(std::string_view key)>& selects,
                                 const std::stop_token& stop, std::uint64_t& bytes);

}  // namespace quorate::storage
