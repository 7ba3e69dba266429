// The messages of a snapshot transfer. The receiver requests each chunk, and the sender replies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <variant>

#include "base/bytes.h"

namespace quorate::server {

// The file number that stands for the encoded manifest.
inline constexpr std::uint64_t kManifestFile = UINT64_MAX;
inline constexpr std::size_t kSnapshotChunkBytes = 256 << 10;
// The most requests that a sender accepts from one peer at a time. It bounds the memory of a
// transfer to 16 MiB of chunks on each side.
inline constexpr std::size_t kMaxSnapshotWindow = 64;

struct SnapshotRequest {
  std::uint64_t snapshot = 0;  // Manifest::id
  std::uint64_t file = 0;      // position in the manifest, or kManifestFile
  std::uint64_t offset = 0;
  std::uint64_t bytes = 0;  // at most kSnapshotChunkBytes
};

struct SnapshotReply {
  std::uint64_t snapshot = 0;
  std::uint64_t file = 0;
  std::uint64_t offset = 0;
  bool gone = false;        // the sender has dropped the snapshot, or cannot read it
  std::uint64_t total = 0;  // size of the whole file in bytes
  Bytes data;
  std::uint64_t window = 0;  // the sender's kMaxSnapshotWindow
};

using SnapshotMessage = std::variant<SnapshotRequest, SnapshotReply>;

}  // namespace quorate::server
