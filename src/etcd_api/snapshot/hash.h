// Hash and HashKV. Members with equal data have equal hashes, which differ from those of etcd.
#pragma once

#include "src/etcd_api/snapshot/store_call.h"

namespace quorate::etcd_api {

// Hashes the current keys, leases, users and roles.
Status SendHash(StoreTask& task);
// Hashes the keys as of the requested revision. Compactions do not change the result.
Status SendHashKv(StoreTask& task);

}  // namespace quorate::etcd_api
