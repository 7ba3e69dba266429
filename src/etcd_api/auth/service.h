// Authenticate and AuthStatus. policy_service.h has the other calls of the Auth service.
#pragma once

#include "src/etcd_api/auth/callers.h"
#include "src/etcd_api/rpc/method_table.h"
#include "src/http_api/client_pool.h"

namespace quorate::etcd_api {

// `callers` and `clients` must outlive `table`.
void AddAuthMethods(Callers& callers, http_api::ClientPool& clients, MethodTable& table);

}  // namespace quorate::etcd_api
