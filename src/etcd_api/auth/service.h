// Authenticate and AuthStatus. policy_service.h has the other calls of the Auth service.
#pragma once

#include "src/etcd_api/auth/callers.h"
#include "src/etcd_api/rpc/method_table.h"
#include "src/gateway/clients/client_pool.h"

namespace quorate::etcd_api {

// `callers` and `clients` must outlive `table`.
void AddAuthMethods(Callers& callers, gateway::ClientPool& clients, MethodTable& table);

}  // namespace quorate::etcd_api
