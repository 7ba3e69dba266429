#include "storage/state/env/translated_errors.h"

#include <algorithm>
#include <cerrno>
#include <string_view>
#include <system_error>
#include <utility>

#include "base/unavailable_errors.h"

namespace quorate::storage {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

thread_local std::uint64_t no_space_errors = 0;

// RocksDB keeps no errno, only its text at the end of the message.
bool HasErrno(const IOStatus& status, int error) {
  return !status.ok() && status.getState() != nullptr &&
         std::string_view(status.getState()).ends_with(std::generic_category().message(error));
}

bool IsUnavailableOperation(const IOStatus& status) {
  return std::ranges::any_of(kUnavailableErrors,
                             [&status](int error) { return HasErrno(status, error); });
}

IOStatus AsFullDisk(IOStatus status) {
  if (status.ok() || status.getState() == nullptr) return status;
  if (HasErrno(status, EDQUOT)) {
    status = IOStatus::NoSpace(status.getState());
    status.SetRetryable(true);
  }
  if (status.IsNoSpace()) ++no_space_errors;
  return status;
}

class TranslatingFile final : public rocksdb::FSWritableFileOwnerWrapper {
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
    const IOStatus status = target()->RangeSync(offset, bytes, options, debug);
    return IsUnavailableOperation(status) ? Sync(options, debug) : AsFullDisk(status);
  }
  IOStatus Close(const IOOptions& options, IODebugContext* debug) override {
    return AsFullDisk(target()->Close(options, debug));
  }
};

class TranslatingFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "quorate.TranslatedErrors"; }

  IOStatus NewWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* debug) override {
    IOStatus status = AsFullDisk(target()->NewWritableFile(name, options, file, debug));
    if (status.ok()) *file = std::make_unique<TranslatingFile>(std::move(*file));
    return status;
  }
  // Directory entries need space too.
  IOStatus CreateDir(const std::string& name, const IOOptions& options,
                     IODebugContext* debug) override {
    return AsFullDisk(target()->CreateDir(name, options, debug));
  }
  IOStatus LinkFile(const std::string& from, const std::string& to, const IOOptions& options,
                    IODebugContext* debug) override {
    const IOStatus status = target()->LinkFile(from, to, options, debug);
    if (IsUnavailableOperation(status)) return IOStatus::NotSupported(status.getState());
    return AsFullDisk(status);
  }
  IOStatus RenameFile(const std::string& from, const std::string& to, const IOOptions& options,
                      IODebugContext* debug) override {
    return AsFullDisk(target()->RenameFile(from, to, options, debug));
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> WithTranslatedErrors(
    const std::shared_ptr<rocksdb::FileSystem>& files) {
  return std::make_shared<TranslatingFileSystem>(files);
}

std::uint64_t NoSpaceErrorsOnThisThread() {
  return no_space_errors;
}

}  // namespace quorate::storage
