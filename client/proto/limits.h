// Limits that every node enforces; each refusal names the limit.
#pragma once

#include <cstddef>
#include <cstdint>

namespace quorate::wire {

inline constexpr std::size_t kMaxKeyBytes = 4 << 10;
inline constexpr std::size_t kMaxValueBytes = 1 << 20;
inline constexpr std::size_t kMaxHeaderBytes = 64 << 10;
inline constexpr std::size_t kMaxRequestIdBytes = 64;
inline constexpr std::size_t kMaxClientFrameBytes = 2 << 20;  // `length` of a client's frame
inline constexpr std::size_t kMaxSnapshotReadBytes = 256 << 10;
inline constexpr std::uint32_t kSnapshotRowsFile = 0xffff'ffff;  // SnapshotRead.file
inline constexpr std::size_t kMaxMultiGetKeys = 1'000;
inline constexpr std::size_t kMaxMultiGetBytes = 1 << 20;     // of keys and values in one answer
inline constexpr std::size_t kMaxTransactionParts = 128;      // comparisons and operations together
inline constexpr std::size_t kMaxTransactionBytes = 1 << 20;  // of the encoded command
inline constexpr std::size_t kMaxIdempotencyKeyBytes = 255;
inline constexpr std::uint64_t kIdempotencyLifetimeUs = 3'600'000'000;
inline constexpr std::uint32_t kMaxDeleteRangeKeys = 1'000;
inline constexpr std::uint64_t kMaxAgeUs = 86'400'000'000;  // of a bound: a day
inline constexpr std::uint64_t kMinSessionTtlUs = 1'000'000;
inline constexpr std::uint64_t kMaxSessionTtlUs = 3'600'000'000;
inline constexpr std::uint64_t kMinKeyTtlUs = 1'000;
inline constexpr std::uint64_t kMaxKeyTtlUs = 86'400'000'000 * 3'650;  // ten years
inline constexpr std::size_t kMaxExpiredKeys = 1'000;                  // in one command
inline constexpr std::size_t kMaxSessions = 10'000;                    // open, over the cluster
inline constexpr std::size_t kMaxSessionPending = 1'024;    // unacknowledged seqs of one session
inline constexpr std::size_t kMaxReceivedResults = 64;      // in one KeepSession
inline constexpr std::size_t kMaxSeparatorBytes = 256;      // ScanRequest.separator
inline constexpr std::size_t kOpeningTokenBytes = 16;       // Opening.token
inline constexpr std::size_t kMaxAccessBytes = 1 << 20;  // of all users and roles, encoded
inline constexpr std::size_t kMaxRangeGrants = 1'024;    // of one role
inline constexpr std::size_t kMaxAccessNames = 64;    // roles of one user, grants of one role
// A bound of a Verify range. The name of a history row is about an eighth longer than its key.
inline constexpr std::size_t kMaxStateNameBytes = kMaxKeyBytes + kMaxKeyBytes / 8 + 64;
inline constexpr std::size_t kMaxSecretBytes = 256;
// These decide what commands do, so they can never change.
inline constexpr std::size_t kMaxRangeTransactionBytes = 1536 << 10;  // of the encoded transaction
inline constexpr std::size_t kMaxRangeTransactionParts = 4'096;  // including all nested parts
inline constexpr std::size_t kMaxRangeTransactionDepth = 16;
inline constexpr std::size_t kMaxRangeResultBytes = 1920 << 10;  // of the encoded result
inline constexpr std::size_t kResultBytesPerRecord = 128;        // for max_result_bytes
// A transaction with max_deleted_bytes deletes at most this much of keys, each with the overhead.
// An etcd watch receives them in one response. That stays below the 4 MiB that gRPC clients accept
// by default, and a node with the smallest --memory can hold its events.
inline constexpr std::size_t kMaxDeletedKeyBytes = 4 << 20;
inline constexpr std::size_t kBytesPerDeletedKey = 96;
inline constexpr std::size_t kMaxVisitedKeys = 100'000;          // by one command
inline constexpr std::size_t kMaxVisitedBytes = 64 << 20;        // of their keys and values
inline constexpr std::size_t kMaxTrimmedChanges = 1'000;         // by one command
inline constexpr std::uint64_t kDefaultHistoryRetentionUs = 3'600'000'000;
inline constexpr std::uint64_t kMinHistoryRetentionUs = 1'000'000;
inline constexpr std::uint64_t kMaxHistoryRetentionUs = kMaxKeyTtlUs;
inline constexpr std::uint64_t kDefaultHistoryBytes = std::uint64_t{2} << 30;
inline constexpr std::uint64_t kMinHistoryBytes = 1 << 20;
inline constexpr std::uint64_t kMinBackupAgeUs = 1'000'000;
inline constexpr std::uint64_t kMaxBackupAgeUs = 31'536'000'000'000;  // 365 days
inline constexpr std::size_t kMaxGlobalPrefixes = 64;
inline constexpr std::uint64_t kMinGlobalWaitUs = 10'000;
inline constexpr std::uint64_t kDefaultGlobalWaitUs = 250'000;
inline constexpr std::uint64_t kMaxGlobalWaitUs = 1'000'000;  // half of the default timeout
inline constexpr std::uint64_t kMinLeaseTtlUs = 1'000'000;
inline constexpr std::uint64_t kMaxLeaseTtlUs = 9'000'000'000'000'000;  // 285 years
inline constexpr std::size_t kMaxLeases = 1'000'000;
inline constexpr std::size_t kMaxLeasesPerUser = 100'000;  // except for administrators
// Only a range transaction can write a value above kMaxValueBytes, but every reader must accept it.
inline constexpr std::size_t kMaxStoredValueBytes = kMaxRangeTransactionBytes;
// The max_deleted_bytes of DeleteAll(). It covers 1,000 of the longest keys with 8 MiB of values. A
// node with 512 MiB can still hold the events of an etcd watch with previous values.
inline constexpr std::size_t kMaxAtomicDeleteBytes = 12'320 << 10;
inline constexpr std::size_t kMaxPeerFrameBytes = 8 << 20;  // between nodes

}  // namespace quorate::wire
