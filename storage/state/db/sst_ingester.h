// Moves a frozen memtable layer into RocksDB as external SST files.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/sst_file_writer.h>

#include <array>
#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "storage/state/db/engine.h"
#include "storage/state/db/memtable_layers.h"
#include "storage/state/env/base_level.h"
#include "storage/state/values/value_separator.h"

namespace quorate::storage {

// Writes one SST file for each column family, with the layer's log position among the rows. RocksDB
// ingests the files atomically, so a crash leaves the state either before or after the whole layer.
// Not thread-safe.
class SstIngester {
 public:
  explicit SstIngester(const Engine& engine) : engine_(engine) {}

  // Layers must be ingested in order. The layer is durable on success. `before_link` is called just
  // before RocksDB makes it visible. After kNoSpace the caller may retry later.
  // Corruption is recorded in the engine, and fails the call only if a second attempt meets it too.
  Status IngestLayer(const Layer& layer, const std::function<void()>& before_link);

 private:
  enum class Placement : std::uint8_t { kLowestLevel, kLevel0 };

  Status TryIngest(const Layer& layer, Placement placement,
                   const std::function<void()>& before_link);
  Status Prepare(const Layer& layer, Placement placement);
  Status WriteOverlap(const Layer& layer, Family family);
  Status WriteValues(const ValueSeparator& separator);
  // Returns the size of the file.
  Result<std::uint64_t> WriteSst(
      rocksdb::ColumnFamilyHandle& family, std::string_view name,
      const std::function<rocksdb::Status(rocksdb::SstFileWriter&)>& fill);
  Status Link(Placement placement);
  void SizeBaseLevels();
  void RemoveTemporaryFiles();

  const Engine& engine_;
  std::vector<rocksdb::IngestExternalFileArg> files_;
  std::array<std::uint64_t, 2> table_bytes_{};  // of the current layer, by family
  std::array<BaseLevel, 2> base_levels_;
  bool last_attempt_failed_ = false;
};

}  // namespace quorate::storage
