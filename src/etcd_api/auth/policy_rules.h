// What each of etcd's calls about users and roles reads or changes, without I/O.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "client/common/validation.h"
#include "quorate/access.h"
#include "src/etcd_api/proto/etcd.pb.h"
#include "src/etcd_api/rpc/status.h"

namespace quorate::etcd_api::policy {

struct Context {
  const Access& access;              // as the caller sees it
  std::string_view prefix{};         // of history
  std::string_view password_hash{};  // of the request's new password
};

template <typename Value>
using OrStatus = std::expected<Value, Status>;

Validation<Status> ValidateAdministrator(const Access& access);

// Any user may read itself and its own roles.
OrStatus<pb::AuthUserGetResponse> Answer(const Context& context,
                                         const pb::AuthUserGetRequest& request);
OrStatus<pb::AuthUserListResponse> Answer(const Context& context,
                                          const pb::AuthUserListRequest& request);
OrStatus<pb::AuthRoleGetResponse> Answer(const Context& context,
                                         const pb::AuthRoleGetRequest& request);
OrStatus<pb::AuthRoleListResponse> Answer(const Context& context,
                                          const pb::AuthRoleListRequest& request);

// These require an administrator's context. The change is empty if there is nothing to do.
using Edit = OrStatus<AccessChange>;
Edit Plan(const Context& context, const pb::AuthEnableRequest& request);
Edit Plan(const Context& context, const pb::AuthDisableRequest& request);
Edit Plan(const Context& context, const pb::AuthUserAddRequest& request);
Edit Plan(const Context& context, const pb::AuthUserDeleteRequest& request);
Edit Plan(const Context& context, const pb::AuthUserChangePasswordRequest& request);
Edit Plan(const Context& context, const pb::AuthUserGrantRoleRequest& request);
Edit Plan(const Context& context, const pb::AuthUserRevokeRoleRequest& request);
Edit Plan(const Context& context, const pb::AuthRoleAddRequest& request);
Edit Plan(const Context& context, const pb::AuthRoleDeleteRequest& request);
Edit Plan(const Context& context, const pb::AuthRoleGrantPermissionRequest& request);
Edit Plan(const Context& context, const pb::AuthRoleRevokePermissionRequest& request);

}  // namespace quorate::etcd_api::policy
