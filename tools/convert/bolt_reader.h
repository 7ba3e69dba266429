// Reads a bbolt file (src/etcd_format/bolt.h) that may be damaged in any way.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/file_system.h"
#include "src/etcd_format/bolt.h"
#include "tools/convert/errors.h"

namespace quorate::convert {

// A walk holds one leaf in memory, and reads no page twice.
class BoltReader {
 public:
  // The arguments are valid only during the call. An error ends the walk.
  using Visitor = std::function<Status(std::string_view key, std::string_view value)>;

  // `file` must outlive the reader. Fails with kMismatch if it is not a bbolt file.
  static Result<BoltReader> Open(const storage::File& file);

  Result<bool> HasBucket(std::string_view name) const;
  // Visits a top-level bucket in key order. A missing bucket counts as empty.
  Status ForEach(std::string_view bucket, const Visitor& visit) const;

  // True if one of the two meta pages is invalid. The last transaction may then be missing.
  bool torn() const { return torn_; }
  std::uint64_t bytes() const { return meta_.pages * meta_.page_size; }

 private:
  BoltReader(const storage::File& file, const etcd_format::Meta& meta, bool torn)
      : file_(&file), meta_(meta), torn_(torn) {}

  Result<std::optional<std::string>> FindBucket(std::string_view name) const;

  const storage::File* file_;
  etcd_format::Meta meta_;
  bool torn_;
};

}  // namespace quorate::convert
