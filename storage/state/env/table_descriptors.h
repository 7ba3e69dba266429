// The file descriptors of open tables. Tables have a small guaranteed share of the process's
// descriptors, and borrow further ones while connections do not need them.
//
// The kernel assigns the lowest free number, so a descriptor's number shows how many are in use.
// A table without a descriptor stays open in RocksDB, but opens its file for each read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "client/common/mutex.h"

namespace quorate::storage {

// Thread-safe.
class TableDescriptors {
 public:
  // An open table also takes several kB of memory.
  static constexpr std::size_t kMaxKept = 30'000;

  // The defaults suit the usual soft limit of 1,024 open files.
  struct Limits {
    std::size_t guaranteed = 384;
    std::size_t borrow_below = 512;  // Only descriptors with lower numbers are borrowed.
  };
  using Descriptor = std::shared_ptr<const int>;  // The last copy closes it.

  class File {
   public:
    File(TableDescriptors& pool, std::string path);
    ~File();
    File(const File&) = delete;
    File& operator=(const File&) = delete;

    // Returns null and sets errno if the file cannot be opened.
    Descriptor Open();

   private:
    friend TableDescriptors;

    TableDescriptors& pool_;
    const std::string path_;
    Mutex mutex_;
    Descriptor kept_;  // A change needs the pool's mutex and then this file's. A read needs either.
  };

  static TableDescriptors& OfProcess();

  void SetLimits(Limits limits);
  // Closes borrowed descriptors if the number of a new socket shows that all lower ones are in use.
  // Returns true if it has closed any.
  bool MakeRoomFor(int socket);
  // How often a file was opened and could not stay open.
  std::uint64_t shortages() const;

 private:
  void KeepIfAllowed(File& file, const Descriptor& opened);

  mutable Mutex mutex_;
  Limits limits_ QUORATE_GUARDED_BY(mutex_);
  std::map<int, File*> kept_ QUORATE_GUARDED_BY(mutex_);
  std::uint64_t shortages_ QUORATE_GUARDED_BY(mutex_) = 0;
};

}  // namespace quorate::storage
