#include "storage/state/db/salvage/table_keys.h"

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "client/proto/limits.h"
#include "storage/state/env/open_iterator.h"

namespace quorate::storage {
namespace {

// For one page and table. Each costs a failed read, which can be slow, and a search of the index.
constexpr int kMaxSkippedBlocks = 8;
constexpr std::uint64_t kAfterLastBlock = std::numeric_limits<std::uint64_t>::max();

// RocksDB does not expose a table's index, but a seek reveals the block of a key by reading it.
// While a probe has a value, a read only stores its offset there, and fails.
using BlockProbe = std::optional<std::uint64_t>;

class ProbedFile final : public rocksdb::FSRandomAccessFile {
 public:
  ProbedFile(std::unique_ptr<rocksdb::FSRandomAccessFile> file, BlockProbe& probe)
      : file_(std::move(file)), probe_(probe) {}

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t bytes, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) const override {
    if (!probe_) return file_->Read(offset, bytes, options, result, scratch, debug);
    probe_ = offset;
    return rocksdb::IOStatus::IOError();
  }
  // RocksDB would otherwise read ahead by itself, and a bad sector would fail its neighbours too.
  rocksdb::IOStatus Prefetch(std::uint64_t /*offset*/, std::size_t /*bytes*/,
                             const rocksdb::IOOptions& /*options*/,
                             rocksdb::IODebugContext* /*debug*/) override {
    return rocksdb::IOStatus::OK();
  }

 private:
  const std::unique_ptr<rocksdb::FSRandomAccessFile> file_;
  BlockProbe& probe_;
};

class ProbedFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  ProbedFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base, BlockProbe& probe)
      : FileSystemWrapper(base), probe_(probe) {}

  const char* Name() const override { return "quorate.Probed"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus opened = target()->NewRandomAccessFile(path, options, file, debug);
    if (opened.ok()) *file = std::make_unique<ProbedFile>(std::move(*file), probe_);
    return opened;
  }

 private:
  BlockProbe& probe_;
};

// Without a cache, the reader keeps the index in memory, and every seek reads a data block.
rocksdb::Options UncachedTableOptions(rocksdb::Env& env) {
  rocksdb::BlockBasedTableOptions table;
  table.no_block_cache = true;
  rocksdb::Options options;
  options.env = &env;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

class ProbedTable {
 public:
  ProbedTable(const Engine& engine, const rocksdb::Snapshot* snapshot)
      : env_(rocksdb::NewCompositeEnv(
            std::make_shared<ProbedFileSystem>(engine.db->GetEnv()->GetFileSystem(), probe_))),
        reader_(UncachedTableOptions(*env_)) {
    read_.snapshot = snapshot;
  }

  bool Open(const std::string& path) { return reader_.Open(path).ok(); }

  // Adds the keys from `position` on, and advances it. Returns false at an unreadable block.
  bool List(std::string& position, KeySurvey& survey) {
    const std::unique_ptr<rocksdb::Iterator> rows = Seek(position);
    for (; rows->Valid() && survey.Reaches(rows->key().ToStringView()); rows->Next()) {
      survey.Add(rows->key().ToStringView());
      position = rows->key().ToString() + '\0';
    }
    return rows->status().ok();
  }

  // Returns the lowest key that belongs to a later block than `key`, or an empty string.
  std::string NextBlockStart(const std::string& key) {
    const std::uint64_t block = BlockOf(key);
    if (block == kAfterLastBlock) return {};
    std::string highest;  // grows into the highest key that belongs to `block`
    while (highest.size() <= wire::kMaxKeyBytes) {
      if (BlockOf(highest + '\0') > block) return highest + '\0';
      highest += HighestNextByte(highest, block);
    }
    return PrefixEnd(highest);
  }

 private:
  std::unique_ptr<rocksdb::Iterator> Seek(const std::string& key) {
    std::unique_ptr<rocksdb::Iterator> rows = OpenIterator(reader_, read_);
    rows->Seek(key);
    return rows;
  }

  std::uint64_t BlockOf(const std::string& key) {
    probe_ = kAfterLastBlock;
    Seek(key);
    return std::exchange(probe_, std::nullopt).value_or(kAfterLastBlock);
  }

  // A binary search for the highest byte that can follow `prefix` without passing `block`.
  char HighestNextByte(const std::string& prefix, std::uint64_t block) {
    unsigned byte = 0;
    for (unsigned bit = 0x80; bit != 0; bit >>= 1) {
      if (BlockOf(prefix + static_cast<char>(byte | bit)) <= block) byte |= bit;
    }
    return static_cast<char>(byte);
  }

  BlockProbe probe_;
  const std::unique_ptr<rocksdb::Env> env_;
  rocksdb::SstFileReader reader_;
  rocksdb::ReadOptions read_;
};

}  // namespace

bool SurveyTableKeys(const Engine& engine, const rocksdb::LiveFileMetaData& table,
                     const rocksdb::Snapshot* snapshot, KeySurvey& survey) {
  std::string position = std::max(survey.first(), table.smallestkey);
  const std::string end = table.largestkey + '\0';
  ProbedTable file(engine, snapshot);
  if (!file.Open(engine.db->GetName() + "/" + table.relative_filename)) {
    survey.Lose({position, end});
    return false;
  }
  int skipped = 0;
  while (position < end && survey.Reaches(position) && !file.List(position, survey)) {
    std::string resume = file.NextBlockStart(position);
    if (resume <= position || resume > end) resume = end;
    survey.Lose({position, resume});
    position = std::move(resume);
    if (++skipped == kMaxSkippedBlocks) survey.EndAt(position);
  }
  return skipped == 0;
}

}  // namespace quorate::storage
