#include "storage/state/env/page_cache.h"

#include <fcntl.h>
#include <rocksdb/file_system.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <utility>

#include "base/progress.h"
#include "client/common/mutex.h"
#include "storage/state/env/read_errors.h"
#include "storage/state/env/sequential_reads.h"
#include "storage/state/env/table_deletion_guard.h"
#include "storage/state/env/table_descriptors.h"
#include "storage/state/env/table_ends.h"
#include "storage/state/env/translated_errors.h"

namespace quorate::storage {
namespace {

// If the file system cannot tell what is cached, a read that takes this long has used the disk.
constexpr std::chrono::microseconds kUncachedReadTime{100};

// A file of a database: written once, then only read.
class TableFile final : public rocksdb::FSRandomAccessFile {
 public:
  explicit TableFile(std::string name)
      : name_(std::move(name)), file_(TableDescriptors::OfProcess(), name_) {}

  bool CanOpen() const { return file_.Open() != nullptr; }

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t size,
                         const rocksdb::IOOptions& /*options*/, rocksdb::Slice* result,
                         char* scratch, rocksdb::IODebugContext* /*debug*/) const override {
    NoteProgress();
    *result = rocksdb::Slice();
    NoWaiting* const no_waiting = NoWaiting::Current();
    TableEnds* const ends = TableEnds::Current();
    const bool loaded = ends != nullptr && ends->TryRead(name_, offset, size, scratch);
    std::size_t done = loaded ? size : ReadCached(scratch, size, offset);
    if (done < size) {
      const Range rest{offset + done, offset + size};
      if (no_waiting != nullptr) return FailAsBusy(rest, *no_waiting);
      const ssize_t got = ReadUncached(scratch + done, rest);
      if (got < 0) return ReadFailure(name_, "reading");
      done += static_cast<std::size_t>(got);
    }
    if (ends != nullptr && !loaded) ends->OnRead(name_, offset, {scratch, done});
    if (no_waiting == nullptr) PrefetchIfSequential({offset, offset + done});
    *result = rocksdb::Slice(scratch, done);
    return rocksdb::IOStatus::OK();
  }

  rocksdb::IOStatus Prefetch(std::uint64_t offset, std::size_t size,
                             const rocksdb::IOOptions& /*options*/,
                             rocksdb::IODebugContext* /*debug*/) override {
    Advise(offset, size, POSIX_FADV_WILLNEED);
    return rocksdb::IOStatus::OK();
  }

  void Hint(AccessPattern pattern) override {
    switch (pattern) {
      case kNormal:
        return Advise(0, 0, POSIX_FADV_NORMAL);
      case kRandom:
        return;  // Every descriptor starts with this advice (TableDescriptors::File::Open).
      case kSequential:
        return Advise(0, 0, POSIX_FADV_SEQUENTIAL);
      case kWillNeed:
        return Advise(0, 0, POSIX_FADV_WILLNEED);
      case kWontNeed:
        return Advise(0, 0, POSIX_FADV_DONTNEED);
    }
  }

  rocksdb::IOStatus InvalidateCache(std::size_t offset, std::size_t size) override {
    Advise(offset, size, POSIX_FADV_DONTNEED);
    return rocksdb::IOStatus::OK();
  }

 private:
  using Range = SequentialReads::Range;

  ssize_t ReadSome(char* to, std::size_t size, std::uint64_t offset, int flags) const {
    const iovec part = {to, size};
    const TableDescriptors::Descriptor descriptor = file_.Open();
    if (descriptor == nullptr) return -1;
    return ::preadv2(*descriptor, &part, 1, static_cast<off_t>(offset), flags);
  }

  // Returns the number of bytes that needed no wait. Errors are left to the read of the rest.
  std::size_t ReadCached(char* to, std::size_t size, std::uint64_t offset) const {
    if (!reports_misses_) return 0;
    const ssize_t got = ReadSome(to, size, offset, RWF_NOWAIT);
    if (got < 0 && errno == EOPNOTSUPP) reports_misses_ = false;
    return got < 0 ? 0 : static_cast<std::size_t>(got);
  }

  // Returns -1 after an error. The result is short only at the end of the file.
  ssize_t ReadUncached(char* to, Range range) const {
    if (reports_misses_) NoteWait(range.begin);
    const auto began = std::chrono::steady_clock::now();
    std::uint64_t at = range.begin;
    while (at < range.end) {
      const ssize_t got = ReadSome(to + (at - range.begin), range.end - at, at, 0);
      if (got == 0) break;
      if (got < 0 && errno != EINTR) return -1;
      if (got > 0) at += static_cast<std::uint64_t>(got);
    }
    if (!reports_misses_ && std::chrono::steady_clock::now() - began >= kUncachedReadTime) {
      NoteWait(range.begin);
    }
    return static_cast<ssize_t>(at - range.begin);
  }

  rocksdb::IOStatus FailAsBusy(Range range, NoWaiting& no_waiting) const {
    if (reports_misses_) no_waiting.miss = FileOffset{range.begin, name_};
    if (no_waiting.starts_reads) {
      StartReading(range);
      no_waiting.started_bytes += range.end - range.begin;
    }
    return rocksdb::IOStatus::Busy("not in memory", name_);
  }

  void NoteWait(std::uint64_t offset) const {
    {
      const MutexLock lock(mutex_);
      if (sequential_.HasPrefetched(offset) || backward_.HasPrefetched(offset)) return;
    }
    ++DiskWaitsOfThread();
    LargeReads* const large = LargeReads::Current();
    if (large != nullptr && large->Add({offset, name_})) {
      StartReading({offset, offset + LargeReads::kBytes});
    }
  }

  void PrefetchIfSequential(Range read) const {
    Range next;
    Range previous;
    {
      const MutexLock lock(mutex_);
      next = sequential_.OnRead(read);
      previous = backward_.OnRead(read);
    }
    StartReading(next);
    StartReading(previous);
  }

  void StartReading(Range range) const {
    for (std::uint64_t at = range.begin; at < range.end; at += kMaxAdviceBytes) {
      Advise(at, std::min<std::uint64_t>(range.end - at, kMaxAdviceBytes), POSIX_FADV_WILLNEED);
    }
  }

  // Only ever advice: that it fails harms nothing.
  void Advise(std::uint64_t offset, std::size_t size, int advice) const {
    const TableDescriptors::Descriptor descriptor = file_.Open();
    if (descriptor == nullptr) return;
    static_cast<void>(
        ::posix_fadvise(*descriptor, static_cast<off_t>(offset), static_cast<off_t>(size), advice));
  }

  const std::string name_;
  mutable TableDescriptors::File file_;
  mutable std::atomic<bool> reports_misses_{true};  // the file system supports RWF_NOWAIT
  mutable Mutex mutex_;
  mutable SequentialReads sequential_ QUORATE_GUARDED_BY(mutex_);
  mutable BackwardReads backward_ QUORATE_GUARDED_BY(mutex_);
};

class PageCacheFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  PageCacheFileSystem()
      : FileSystemWrapper(
            WithTableDeletionGuard(WithTranslatedErrors(rocksdb::FileSystem::Default()))) {}

  const char* Name() const override { return "quorate.PageCache"; }

  rocksdb::IOStatus NewSequentialFile(const std::string& name,
                                      const rocksdb::FileOptions& /*options*/,
                                      std::unique_ptr<rocksdb::FSSequentialFile>* file,
                                      rocksdb::IODebugContext* /*debug*/) override {
    return OpenSequentialFile(name, *file);
  }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& name,
                                        const rocksdb::FileOptions& /*options*/,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* /*debug*/) override {
    auto table = std::make_unique<TableFile>(name);
    if (!table->CanOpen()) return ReadFailure(name, "opening");
    *file = std::move(table);
    return rocksdb::IOStatus::OK();
  }
};

}  // namespace

rocksdb::Env* PageCacheEnv() {
  static rocksdb::Env* const env =
      rocksdb::NewCompositeEnv(std::make_shared<PageCacheFileSystem>()).release();
  return env;
}

}  // namespace quorate::storage
