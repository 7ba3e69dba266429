// Turns the rows of etcd's buckets, in any order, into the bytes of a snapshot.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/sorter.h"

namespace quorate::etcd_api {

class SnapshotFile {
 public:
  // `remaining` counts the bytes of the database that follow. It does not include the trailer.
  using Sink = std::function<storage::Status(std::string_view bytes, std::uint64_t remaining)>;
  using Check = std::function<storage::Status()>;

  explicit SnapshotFile(storage::Scratch& scratch) : rows_(scratch, kRunBytes) {}

  // `bucket` is one of src/etcd_format/schema.h. The keys of a bucket must be unique.
  storage::Status Put(std::string_view bucket, std::string_view key, std::string_view value);
  // Writes the database in parts of about 1 MiB, and then the trailer. An error of `may_continue`
  // ends it.
  storage::Status Write(const Check& may_continue, const Sink& sink);
  storage::Status CheckSpace() const { return rows_.CheckSpace(); }

 private:
  static constexpr std::size_t kRunBytes = 8 << 20;

  struct Layout {
    std::string head;
    std::uint64_t bytes = 0;
  };

  storage::Result<Layout> WritePages(const std::function<storage::Status(std::string_view)>& write);

  storage::Sorter rows_;  // each key starts with the number of its bucket
};

}  // namespace quorate::etcd_api
