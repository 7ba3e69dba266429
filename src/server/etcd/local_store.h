// Gives the etcd API's snapshots, hashes, watches and Defragment access to this node's database and
// disk.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "client/common/mutex.h"
#include "src/etcd_api/snapshot/store.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

class Replica;

class LocalStore final : public etcd_api::Store {
 public:
  explicit LocalStore(std::string data_dir);

  // Call it on the event loop after each pass, because a Raft snapshot may replace the database.
  void Follow(const Replica& replica);

  storage::Result<std::unique_ptr<etcd_api::StoreView>> OpenView(
      std::uint64_t min_revision) override;
  storage::Result<std::unique_ptr<storage::File>> CreateFile() override;
  storage::Status CheckSpace() override;
  // Any thread. The next Follow() passes the request on.
  void Defragment() { defragment_requested_ = true; }
  // Any thread. Null while the node replaces its database.
  std::shared_ptr<const storage::StateMachine> state();

 private:
  const std::string data_dir_;
  const std::unique_ptr<storage::FileSystem> files_;
  Mutex file_name_mutex_;
  std::atomic<std::uint64_t> free_bytes_needed_ = 0;
  std::atomic<bool> defragment_requested_ = false;
  const storage::StateMachine* followed_ = nullptr;  // event loop only
  Mutex state_mutex_;
  std::weak_ptr<const storage::StateMachine> state_ QUORATE_GUARDED_BY(state_mutex_);
};

}  // namespace quorate::server
