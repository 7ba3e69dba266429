#include "storage/state/env/table_descriptors.h"

#include <fcntl.h>
#include <unistd.h>

#include <utility>
#include <vector>

namespace quorate::storage {
namespace {

// A running read delays the closing of its descriptor, and a gateway may need a second socket.
constexpr std::size_t kReturnedPerSocket = 4;

void CloseTableDescriptor(const int* descriptor) {
  ::close(*descriptor);
  delete descriptor;
}

}  // namespace

TableDescriptors::File::File(TableDescriptors& pool, std::string path)
    : pool_(pool), path_(std::move(path)) {}

TableDescriptors::File::~File() {
  const MutexLock lock(pool_.mutex_);
  if (kept_ != nullptr) pool_.kept_.erase(*kept_);
}

TableDescriptors::Descriptor TableDescriptors::File::Open() {
  {
    const MutexLock lock(mutex_);
    if (kept_ != nullptr) return kept_;
  }
  const int number = ::open(path_.c_str(), O_RDONLY | O_CLOEXEC);
  if (number < 0) return nullptr;
  // RocksDB gives this advice only to a table's first descriptor.
  static_cast<void>(::posix_fadvise(number, 0, 0, POSIX_FADV_RANDOM));
  Descriptor opened(new int(number), CloseTableDescriptor);
  pool_.KeepIfAllowed(*this, opened);
  return opened;
}

// The pool is never destroyed, because RocksDB's threads may outlive main().
TableDescriptors& TableDescriptors::OfProcess() {
  static TableDescriptors& pool = *new TableDescriptors;
  return pool;
}

void TableDescriptors::SetLimits(Limits limits) {
  const MutexLock lock(mutex_);
  limits_ = limits;
}

bool TableDescriptors::MakeRoomFor(int socket) {
  std::vector<Descriptor> returned;  // They close after the mutex is released.
  const MutexLock lock(mutex_);
  if (std::cmp_less(socket, limits_.borrow_below)) return false;
  while (returned.size() < kReturnedPerSocket && kept_.size() > limits_.guaranteed) {
    File& file = *kept_.begin()->second;
    const MutexLock file_lock(file.mutex_);
    returned.push_back(std::move(file.kept_));
    kept_.erase(kept_.begin());
  }
  return !returned.empty();
}

std::uint64_t TableDescriptors::shortages() const {
  const MutexLock lock(mutex_);
  return shortages_;
}

void TableDescriptors::KeepIfAllowed(File& file, const Descriptor& opened) {
  const MutexLock lock(mutex_);
  if (file.kept_ != nullptr) return;  // Another thread was faster.
  const bool may_borrow = std::cmp_less(*opened, limits_.borrow_below) && kept_.size() < kMaxKept;
  if (kept_.size() < limits_.guaranteed || may_borrow) {
    const MutexLock file_lock(file.mutex_);
    file.kept_ = opened;
    kept_.emplace(*opened, &file);
  } else {
    ++shortages_;
  }
}

}  // namespace quorate::storage
