// The limits of the wire protocol that the command line and the HTTP API need for their input. They
// may not include the protocol's headers, so a unit test compares the two.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace quorate::input_limits {

inline constexpr std::size_t kMaxKeyBytes = 4 << 10;
inline constexpr std::size_t kMaxPutBytes = 1 << 20;  // a larger value needs a transaction
inline constexpr std::size_t kMaxTransactionDepth = 16;
inline constexpr std::size_t kMaxRangeTransactionParts = 4'096;
inline constexpr std::size_t kMaxRangeResultBytes = 1920 << 10;
inline constexpr std::size_t kResultBytesPerRecord = 128;

inline constexpr std::chrono::seconds kMinLeaseTtl{1};
inline constexpr std::chrono::seconds kMaxLeaseTtl{9'000'000'000};

inline constexpr std::chrono::seconds kMinRetention{1};
inline constexpr std::chrono::hours kDefaultRetention{1};
inline constexpr std::chrono::hours kMaxRetention{24 * 3'650};
inline constexpr std::uint64_t kMinHistoryBytes = 1 << 20;
inline constexpr std::uint64_t kDefaultHistoryBytes = std::uint64_t{2} << 30;

}  // namespace quorate::input_limits
