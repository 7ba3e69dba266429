#include "src/server/etcd/local_store.h"

#include <format>
#include <utility>

#include "src/node/replica.h"
#include "src/server/etcd/local_view.h"
#include "storage/files/posix_file_system.h"

namespace quorate::server {
namespace {

// Temporary files give way this long before the node would reject writes.
constexpr std::uint64_t kScratchMarginBytes = 256 << 20;

}  // namespace

LocalStore::LocalStore(std::string data_dir)
    : data_dir_(std::move(data_dir)), files_(storage::MakePosixFileSystem()) {}

void LocalStore::Follow(const Replica& replica) {
  free_bytes_needed_.store(replica.disk().FreeBytesNeeded(), std::memory_order_relaxed);
  if (defragment_requested_ && defragment_requested_.exchange(false)) replica.state().Defragment();
  if (followed_ == &replica.state()) return;
  followed_ = &replica.state();
  const MutexLock lock(state_mutex_);
  state_ = replica.shared_state();
}

std::shared_ptr<const storage::StateMachine> LocalStore::state() {
  const MutexLock lock(state_mutex_);
  return state_.lock();
}

storage::Result<std::unique_ptr<etcd_api::StoreView>> LocalStore::OpenView(
    std::uint64_t min_revision) {
  std::shared_ptr<const storage::StateMachine> current = state();
  if (current == nullptr || current->applied().index < min_revision) {
    return storage::Fail(storage::ErrorCode::kExpired,
                         "this node is replacing its database. Retry");
  }
  return OpenLocalView(std::move(current));
}

// Not every file system has O_TMPFILE. A crash here leaves an empty file until the next call.
storage::Result<std::unique_ptr<storage::File>> LocalStore::CreateFile() {
  const std::string path = data_dir_ + "/etcd-snapshot.tmp";
  const MutexLock lock(file_name_mutex_);
  static_cast<void>(files_->Remove(path));
  auto file = files_->Open(path, storage::OpenMode::kCreate);
  if (file) QUORATE_RETURN_IF_ERROR(files_->Remove(path));
  return file;
}

storage::Status LocalStore::CheckSpace() {
  const storage::Result<std::uint64_t> free = files_->FreeBytes(data_dir_);
  if (!free) return storage::Forward(free);
  const std::uint64_t needed = free_bytes_needed_ + kScratchMarginBytes;
  if (*free >= needed) return {};
  return storage::Fail(
      storage::ErrorCode::kNoSpace,
      std::format("this node has too little disk space for a temporary copy of the keys, because "
                  "{} MiB must stay free. Free some space, or use another node or `quorate backup`",
                  needed >> 20));
}

}  // namespace quorate::server
