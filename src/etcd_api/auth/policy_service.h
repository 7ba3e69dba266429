// The calls of the Auth service that manage users and roles, and that switch access control on or
// off. policy_rules.h gives their meaning, and policy_editor.h runs them.
#pragma once

#include <string_view>

#include "src/etcd_api/auth/callers.h"
#include "src/etcd_api/rpc/method_table.h"

namespace quorate::etcd_api {

bool IsPolicyMethod(std::string_view method);
// `own` connects as the node. It and `callers` must outlive `table`.
void AddPolicyMethods(const Node& node, Client& own, Callers& callers, MethodTable& table);

}  // namespace quorate::etcd_api
