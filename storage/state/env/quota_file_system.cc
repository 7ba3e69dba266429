#include "storage/state/env/quota_file_system.h"

#include <cerrno>
#include <string_view>
#include <system_error>
#include <utility>

namespace quorate::storage {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

thread_local std::uint64_t no_space_errors = 0;

// RocksDB keeps no errno, only its text at the end of the message.
IOStatus AsFullDisk(IOStatus status) {
  if (status.ok() || status.getState() == nullptr) return status;
  static const std::string over_quota = std::generic_category().message(EDQUOT);
  if (std::string_view(status.getState()).ends_with(over_quota)) {
    status = IOStatus::NoSpace(status.getState());
    status.SetRetryable(true);
  }
  if (status.IsNoSpace()) ++no_space_errors;
  return status;
}

class QuotaFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  using FSWritableFileOwnerWrapper::FSWritableFileOwnerWrapper;

  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    return AsFullDisk(target()->Append(data, options, debug));
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo& verification,
                  IODebugContext* debug) override {
    return AsFullDisk(target()->Append(data, options, verification, debug));
  }
  IOStatus Allocate(std::uint64_t offset, std::uint64_t bytes, const IOOptions& options,
                    IODebugContext* debug) override {
    return AsFullDisk(target()->Allocate(offset, bytes, options, debug));
  }
  // Some file systems, such as NFS, allocate space only at sync or close.
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    return AsFullDisk(target()->Sync(options, debug));
  }
  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override {
    return AsFullDisk(target()->Fsync(options, debug));
  }
  IOStatus RangeSync(std::uint64_t offset, std::uint64_t bytes, const IOOptions& options,
                     IODebugContext* debug) override {
    return AsFullDisk(target()->RangeSync(offset, bytes, options, debug));
  }
  IOStatus Close(const IOOptions& options, IODebugContext* debug) override {
    return AsFullDisk(target()->Close(options, debug));
  }
};

class QuotaFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "quorate.Quota"; }

  IOStatus NewWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* debug) override {
    IOStatus status = AsFullDisk(target()->NewWritableFile(name, options, file, debug));
    if (status.ok()) *file = std::make_unique<QuotaFile>(std::move(*file));
    return status;
  }
  // Directory entries need space too.
  IOStatus CreateDir(const std::string& name, const IOOptions& options,
                     IODebugContext* debug) override {
    return AsFullDisk(target()->CreateDir(name, options, debug));
  }
  IOStatus LinkFile(const std::string& from, const std::string& to, const IOOptions& options,
                    IODebugContext* debug) override {
    return AsFullDisk(target()->LinkFile(from, to, options, debug));
  }
  IOStatus RenameFile(const std::string& from, const std::string& to, const IOOptions& options,
                      IODebugContext* debug) override {
    return AsFullDisk(target()->RenameFile(from, to, options, debug));
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> WithQuotaAsNoSpace(
    const std::shared_ptr<rocksdb::FileSystem>& files) {
  return std::make_shared<QuotaFileSystem>(files);
}

std::uint64_t NoSpaceErrorsOnThisThread() {
  return no_space_errors;
}

}  // namespace quorate::storage
