#include "storage/state/db/database_builder.h"

#include <rocksdb/sst_file_writer.h>
#include <rocksdb/utilities/checkpoint.h>

#include <cstdint>
#include <optional>
#include <utility>

#include "storage/state/db/engine.h"
#include "storage/state/env/table_ends.h"

namespace quorate::storage {
namespace {

// Before compression. A table's index and filter stay in memory until it is finished.
constexpr std::uint64_t kBuiltTableBytes = 32 << 20;

// Writes the tables of one family. They do not overlap, so RocksDB has nothing to compact.
class TableSeries {
 public:
  TableSeries(const Engine& engine, rocksdb::ColumnFamilyHandle& family)
      : db_(*engine.db), family_(family), path_(db_.GetName() + "/new-" + family_.GetName()) {}

  rocksdb::Status Add(std::string_view key, std::string_view value) {
    if (table_ == nullptr) {
      table_ = std::make_unique<rocksdb::SstFileWriter>(rocksdb::EnvOptions(),
                                                        db_.GetOptions(&family_), &family_,
                                                        /*invalidate_page_cache=*/false);
      if (auto opened = table_->Open(path_); !opened.ok()) return opened;
    }
    if (auto added = table_->Put(key, value); !added.ok()) return added;
    bytes_ += key.size() + value.size();
    return bytes_ < kBuiltTableBytes ? rocksdb::Status() : FinishTable();
  }

  rocksdb::Status FinishTable() {
    if (table_ == nullptr) return {};
    if (auto finished = table_->Finish(); !finished.ok()) return finished;
    table_.reset();
    bytes_ = 0;
    TableEnds ends;
    if (auto loaded = ends.Load(db_.GetOptions(&family_), path_); !loaded.ok()) return loaded;
    rocksdb::IngestExternalFileOptions options;
    options.move_files = true;
    options.write_global_seqno = false;
    return db_.IngestExternalFile(&family_, {path_}, options);
  }

 private:
  rocksdb::DB& db_;
  rocksdb::ColumnFamilyHandle& family_;
  const std::string path_;
  std::unique_ptr<rocksdb::SstFileWriter> table_;
  std::uint64_t bytes_ = 0;
};

class IngestingBuilder final : public DatabaseBuilder {
 public:
  explicit IngestingBuilder(std::unique_ptr<Engine> engine) : engine_(std::move(engine)) {}

  Status Add(Family family, std::string_view key, std::string_view value) override {
    const auto status = (family == Family::kRecords ? records_ : rows_).Add(key, value);
    return status.ok() ? Status() : FailRocksDb(status, "writing a table");
  }

  Status AddValue(std::string_view name, std::string_view value) override {
    if (!values_) {
      const rocksdb::Status created = engine_->values->CreateFamily();
      if (!created.ok()) return FailRocksDb(created, "creating the column family for values");
      values_.emplace(*engine_, *engine_->values->family());
    }
    const auto status = values_->Add(name, value);
    return status.ok() ? Status() : FailRocksDb(status, "writing a table");
  }

  Status Flush() override {
    auto status = records_.FinishTable();
    if (status.ok() && values_) status = values_->FinishTable();
    if (status.ok()) status = rows_.FinishTable();
    return status.ok() ? Status() : FailRocksDb(status, "writing a table");
  }

  Status Finish(raft::Position position, const std::string& snapshot) override {
    QUORATE_RETURN_IF_ERROR(Flush());
    QUORATE_RETURN_IF_ERROR(Add(Family::kRows, kAppliedKey, EncodePosition(position)));
    QUORATE_RETURN_IF_ERROR(Flush());
    rocksdb::Checkpoint* created = nullptr;
    auto status = rocksdb::Checkpoint::Create(engine_->db.get(), &created);
    const std::unique_ptr<rocksdb::Checkpoint> checkpoint(created);
    if (status.ok()) status = checkpoint->CreateCheckpoint(snapshot);
    return status.ok() ? Status() : FailRocksDb(status, "creating " + snapshot);
  }

 private:
  const std::unique_ptr<Engine> engine_;
  TableSeries records_{*engine_, engine_->Of(Family::kRecords)};
  TableSeries rows_{*engine_, engine_->Of(Family::kRows)};
  std::optional<TableSeries> values_;
};

}  // namespace

Result<std::unique_ptr<DatabaseBuilder>> DatabaseBuilder::Create(const std::string& path,
                                                                 const DatabaseOptions& options) {
  Result<std::unique_ptr<Engine>> engine = OpenEngine(path, options);
  if (!engine) return Forward(engine);
  return std::make_unique<IngestingBuilder>(std::move(*engine));
}

}  // namespace quorate::storage
