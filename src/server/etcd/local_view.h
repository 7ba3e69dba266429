// Presents one view of the database as the keys, leases and users of the etcd API.
#pragma once

#include <memory>

#include "src/etcd_api/snapshot/store.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

// Fails with kExpired if history is off. It may wait for the disk.
storage::Result<std::unique_ptr<etcd_api::StoreView>> OpenLocalView(
    std::shared_ptr<const storage::StateMachine> state);

}  // namespace quorate::server
