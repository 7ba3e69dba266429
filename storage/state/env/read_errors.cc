#include "storage/state/env/read_errors.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include "base/progress.h"

namespace quorate::storage {
namespace {

class SequentialFile final : public rocksdb::FSSequentialFile {
 public:
  SequentialFile(std::string path, int descriptor)
      : path_(std::move(path)), descriptor_(descriptor) {}
  ~SequentialFile() override { ::close(descriptor_); }
  SequentialFile(const SequentialFile&) = delete;
  SequentialFile& operator=(const SequentialFile&) = delete;

  // RocksDB takes a short result for the end of the file.
  rocksdb::IOStatus Read(std::size_t size, const rocksdb::IOOptions& /*options*/,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* /*debug*/) override {
    NoteProgress();
    *result = rocksdb::Slice();
    std::size_t done = 0;
    while (done < size) {
      const ssize_t got =
          ::pread(descriptor_, scratch + done, size - done, static_cast<off_t>(offset_ + done));
      if (got == 0) break;
      if (got < 0 && errno != EINTR) return ReadFailure(path_, "reading");
      if (got > 0) done += static_cast<std::size_t>(got);
    }
    *result = rocksdb::Slice(scratch, done);
    return Skip(done);
  }

  rocksdb::IOStatus Skip(std::uint64_t bytes) override {
    offset_ += bytes;
    return rocksdb::IOStatus::OK();
  }

 private:
  const std::string path_;
  const int descriptor_;
  std::uint64_t offset_ = 0;
};

}  // namespace

rocksdb::IOStatus ReadFailure(const std::string& path, const char* doing) {
  const int error = errno;
  const std::string context = "while " + std::string(doing) + " " + path;
  const std::string reason = std::generic_category().message(error);
  if (error == ENOENT) return rocksdb::IOStatus::PathNotFound(context, reason);
  // XFS and ext4 report their own failed checks with the last two.
  const bool damaged = error == EIO || error == EBADMSG || error == EUCLEAN;
  // RocksDB fails an assertion if this file is corrupt, but replaces it if it is missing.
  if (damaged && path.ends_with("/IDENTITY")) return rocksdb::IOStatus::NotFound(context, reason);
  return damaged ? rocksdb::IOStatus::Corruption(context, reason)
                 : rocksdb::IOStatus::IOError(context, reason);
}

rocksdb::IOStatus OpenSequentialFile(const std::string& path,
                                     std::unique_ptr<rocksdb::FSSequentialFile>& file) {
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return ReadFailure(path, "opening");
  file = std::make_unique<SequentialFile>(path, descriptor);
  return rocksdb::IOStatus::OK();
}

}  // namespace quorate::storage
