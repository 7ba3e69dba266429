// What a snapshot consists of: the list by which it is fetched, checked and resumed.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/file_system.h"
#include "base/result.h"
#include "raft/snapshot.h"

namespace quorate::storage {

inline constexpr std::size_t kMaxManifestBytes = 16 << 20;
inline constexpr std::size_t kMaxSnapshotFiles = 100'000;

struct SnapshotFile {
  std::string name;  // 1 to 64 of [A-Za-z0-9._-], not starting with a dot: never leads elsewhere
  std::uint64_t bytes = 0;
  std::uint32_t crc32c = 0;
  friend bool operator==(const SnapshotFile&, const SnapshotFile&) = default;
};

struct Manifest {
  std::uint64_t id = 0;  // random: names this snapshot among all
  std::uint64_t cluster_id = 0;  // The one that peers use, as in the data directory.
  raft::SnapshotMark mark;
  std::vector<SnapshotFile> files;  // ascending by name, each once

  std::uint64_t bytes() const;  // of all files
  // The id that clients see. Releases that drew none at bootstrap used `cluster_id` for both.
  std::uint64_t PublicClusterId() const {
    return mark.configuration.cluster_id != 0 ? mark.configuration.cluster_id : cluster_id;
  }

  // With a format version and a checksum over everything.
  std::string Encode() const;
  // kCorrupt: not whole, or damaged. kMismatch: a newer format.
  static Result<Manifest> Decode(std::string_view data);

  friend bool operator==(const Manifest&, const Manifest&) = default;
};

// Reads all files of a directory for their sizes and checksums.
Result<std::vector<SnapshotFile>> ListSnapshotFiles(FileSystem& files,
                                                    const std::string& directory);

}  // namespace quorate::storage
