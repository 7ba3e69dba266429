// Counts the calls of FailForm(), which report corruption that no checksum reveals.
#pragma once

#include <atomic>
#include <cstdint>

namespace quorate::storage {

// Decoders do not know their database, so the count is for the whole process.
inline std::atomic<std::uint64_t> malformed_records{0};

}  // namespace quorate::storage
