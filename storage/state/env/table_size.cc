#include "storage/state/env/table_size.h"

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/sst_file_writer.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <thread>

#include "storage/state/env/table_samples.h"

namespace quorate::storage {
namespace {

class DiscardingFile final : public rocksdb::FSWritableFile {
 public:
  using Options = const rocksdb::IOOptions&;
  using Debug = rocksdb::IODebugContext*;
  using FSWritableFile::Append;

  rocksdb::IOStatus Append(const rocksdb::Slice& data, Options /*options*/,
                           Debug /*debug*/) override {
    bytes_ += data.size();
    return {};
  }
  rocksdb::IOStatus Close(Options /*options*/, Debug /*debug*/) override { return {}; }
  rocksdb::IOStatus Flush(Options /*options*/, Debug /*debug*/) override { return {}; }
  rocksdb::IOStatus Sync(Options /*options*/, Debug /*debug*/) override { return {}; }
  std::uint64_t GetFileSize(Options /*options*/, Debug /*debug*/) override { return bytes_; }

 private:
  std::uint64_t bytes_ = 0;
};

class DiscardingFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  DiscardingFileSystem() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}

  const char* Name() const override { return "quorate.Discarding"; }
  rocksdb::IOStatus NewWritableFile(const std::string& /*path*/,
                                    const rocksdb::FileOptions& /*options*/,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* /*debug*/) override {
    *file = std::make_unique<DiscardingFile>();
    return {};
  }
  rocksdb::IOStatus DeleteFile(const std::string& /*path*/, const rocksdb::IOOptions& /*options*/,
                               rocksdb::IODebugContext* /*debug*/) override {
    return {};
  }
};

// Sleeps as long as each stretch of entries took.
class HalfSpeed {
 public:
  void Add(std::size_t entry_bytes) {
    weight_ += EntryWeight(entry_bytes);
    if (weight_ < kStretchWeight) return;
    std::this_thread::sleep_for(std::min<Clock::duration>(Clock::now() - start_, kMaxSleep));
    *this = {};
  }

 private:
  using Clock = std::chrono::steady_clock;
  // A stretch occupies the disk for a few milliseconds, and a shutdown waits for one sleep.
  static constexpr std::uint64_t kStretchWeight = 1 << 20;
  static constexpr std::chrono::milliseconds kMaxSleep{100};

  std::uint64_t weight_ = 0;
  Clock::time_point start_ = Clock::now();
};

}  // namespace

rocksdb::Status MeasureTableSize(rocksdb::Options options, rocksdb::Iterator& entry,
                                 const std::function<bool(std::string_view key)>& selects,
                                 const std::stop_token& stop, std::uint64_t& bytes) {
  const auto env = rocksdb::NewCompositeEnv(std::make_shared<DiscardingFileSystem>());
  options.env = env.get();
  rocksdb::SstFileWriter table(rocksdb::EnvOptions(), options, /*column_family=*/nullptr,
                               /*invalidate_page_cache=*/false);
  rocksdb::Status status = table.Open("discarded");
  bool empty = true;
  for (HalfSpeed pace; status.ok() && entry.Valid(); entry.Next()) {
    if (stop.stop_requested()) return rocksdb::Status::Aborted();
    pace.Add(entry.key().size() + entry.value().size());
    if (!selects(entry.key().ToStringView())) continue;
    status = table.Put(entry.key(), entry.value());
    empty = false;
  }
  if (status.ok()) status = entry.status();
  rocksdb::ExternalSstFileInfo info;
  if (status.ok() && !empty) status = table.Finish(&info);
  bytes = info.file_size;
  return status;
}

}  // namespace quorate::storage
