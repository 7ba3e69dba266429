#include "storage/state/env/page_cache.h"

#include <fcntl.h>
#include <rocksdb/file_system.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/progress.h"
#include "client/common/mutex.h"
#include "storage/state/env/sequential_reads.h"
#include "storage/state/env/table_deletion_guard.h"
#include "storage/state/env/table_descriptors.h"
#include "storage/state/env/quota_file_system.h"

namespace quorate::storage {
namespace {

thread_local NoWaiting* no_waiting = nullptr;

rocksdb::IOStatus Failed(const std::string& name, const char* doing) {
  return rocksdb::IOStatus::IOError("while " + std::string(doing) + " " + name,
                                    std::strerror(errno));
}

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
    std::size_t done = 0;
    while (done < size) {
      const ssize_t got = ReadSome(scratch + done, size - done, offset + done);
      if (got > 0) {
        done += static_cast<std::size_t>(got);
        continue;
      }
      if (got < 0 && errno == EINTR) continue;
      // Linux 5.9 and 5.10 may answer 0 before the end of the file where they would have to wait.
      const bool missed = got == 0 || errno == EAGAIN;
      if (no_waiting != nullptr && (missed || errno == EOPNOTSUPP)) {
        if (missed) no_waiting->miss = FileOffset{offset + done, name_};
        return rocksdb::IOStatus::Busy("not in memory", name_);
      }
      if (got < 0) return Failed(name_, "reading");
      break;  // the end of the file
    }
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
        return Advise(0, 0, POSIX_FADV_RANDOM);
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
  ssize_t ReadSome(char* to, std::size_t size, std::uint64_t offset) const {
    const iovec part = {to, size};
    const TableDescriptors::Descriptor descriptor = file_.Open();
    if (descriptor == nullptr) return -1;
    return ::preadv2(*descriptor, &part, 1, static_cast<off_t>(offset),
                     no_waiting != nullptr ? RWF_NOWAIT : 0);
  }

  void PrefetchIfSequential(SequentialReads::Range read) const {
    SequentialReads::Range next;
    {
      const MutexLock lock(mutex_);
      next = sequential_.OnRead(read);
    }
    for (std::uint64_t at = next.begin; at < next.end; at += kMaxAdviceBytes) {
      Advise(at, std::min<std::uint64_t>(next.end - at, kMaxAdviceBytes), POSIX_FADV_WILLNEED);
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
  mutable Mutex mutex_;
  mutable SequentialReads sequential_ QUORATE_GUARDED_BY(mutex_);
};

class PageCacheFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  PageCacheFileSystem() : FileSystemWrapper(WithTableDeletionGuard(WithQuotaAsNoSpace(rocksdb::FileSystem::Default()))) {}

  const char* Name() const override { return "quorate.PageCache"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& name,
                                        const rocksdb::FileOptions& /*options*/,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* /*debug*/) override {
    auto table = std::make_unique<TableFile>(name);
    const bool opened = table->CanOpen();
    if (!opened && errno == ENOENT) {
      return rocksdb::IOStatus::PathNotFound("while opening " + name, std::strerror(errno));
    }
    if (!opened) return Failed(name, "opening");
    *file = std::move(table);
    return rocksdb::IOStatus::OK();
  }
};

}  // namespace

NoWaiting::NoWaiting() : before_(std::exchange(no_waiting, this)) {}
NoWaiting::~NoWaiting() {
  no_waiting = before_;
}

rocksdb::Env* PageCacheEnv() {
  static rocksdb::Env* const env =
      rocksdb::NewCompositeEnv(std::make_shared<PageCacheFileSystem>()).release();
  return env;
}

}  // namespace quorate::storage
