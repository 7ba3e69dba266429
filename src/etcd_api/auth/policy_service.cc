#include "src/etcd_api/auth/policy_service.h"

#include <memory>
#include <string>
#include <utility>

#include "src/etcd_access/bcrypt.h"
#include "src/etcd_api/auth/policy_editor.h"
#include "src/etcd_api/auth/policy_rules.h"
#include "src/format/base64.h"

namespace quorate::etcd_api {
namespace {

std::string_view HistoryPrefixOf(const Exchange& exchange) {
  return exchange.keys ? exchange.keys->prefix() : std::string_view();
}

// `encoded_hash` is a bcrypt hash in base64.
Validation<> SetPassword(const std::string& password, const std::string& encoded_hash,
                         PolicyEditor::Job& job) {
  if (!encoded_hash.empty()) {
    job.password_hash = DecodeBase64(encoded_hash).value_or("");
    return etcd_access::ValidateBcryptHash(job.password_hash);
  }
  if (password.size() > etcd_access::kMaxBcryptPasswordBytes ||
      password.find('\0') != std::string::npos) {
    return std::unexpected("a password is limited to " +
                           std::to_string(etcd_access::kMaxBcryptPasswordBytes) +
                           " bytes, and cannot contain a zero byte");
  }
  job.password = password;
  return {};
}

// If a request has both forms, etcd prefers the password here, and the hash in a change.
Validation<> TakePassword(const pb::AuthUserAddRequest& request, PolicyEditor::Job& job) {
  if (request.options().no_password()) return {};
  return SetPassword(request.password(), request.password().empty() ? request.hashedpassword() : "",
                     job);
}

Validation<> TakePassword(const pb::AuthUserChangePasswordRequest& request,
                          PolicyEditor::Job& job) {
  return SetPassword(request.password(), request.hashedpassword(), job);
}

template <typename Request>
void ServePolicyRead(PolicyEditor& editor, const ExchangePtr& exchange, Request request) {
  editor.Read(exchange, [&editor, exchange,
                         request = std::move(request)](const Result<Access>& access) {
    if (!access) return exchange->Fail(access.error());
    auto response = policy::Answer({*access, HistoryPrefixOf(*exchange)}, request);
    if (!response) return exchange->Fail(response.error());
    exchange->SetLatestHeader(access->index, *response->mutable_header());
    const auto again = [&editor, exchange, request] { ServePolicyRead(editor, exchange, request); };
    if (exchange->ReserveOrRepeat(response->ByteSizeLong(), again)) exchange->Reply(*response);
  });
}

// Returns the name of the user or role that the request changes.
template <typename Request>
std::string SubjectOf(const Request& request) {
  if constexpr (requires { request.name(); }) {
    return request.name();
  } else if constexpr (requires { request.user(); }) {
    return request.user();
  } else if constexpr (requires { request.role(); }) {
    return request.role();
  } else {
    return {};
  }
}

template <typename Request>
void ServePolicyEdit(PolicyEditor& editor, const ExchangePtr& exchange, Request request) {
  PolicyEditor::Job job{.exchange = exchange, .plan = nullptr, .queue = SubjectOf(request)};
  if constexpr (requires { request.password(); }) {
    if (const auto valid = TakePassword(request, job); !valid) {
      return exchange->Fail(OwnError(Code::kInvalidArgument, valid.error()));
    }
  }
  job.plan = [exchange, request = std::move(request)](const Access& access,
                                                      const std::string& hash) {
    return policy::Plan({access, HistoryPrefixOf(*exchange), hash}, request);
  };
  editor.Submit(std::move(job));
}

}  // namespace

bool IsPolicyMethod(std::string_view method) {
  return method.starts_with("/etcdserverpb.Auth/") && !method.ends_with("/Authenticate") &&
         !method.ends_with("/AuthStatus");
}

void AddPolicyMethods(const Node& node, Client& own, Callers& callers, MethodTable& table) {
  const auto editor = std::make_shared<PolicyEditor>(node, own, callers);
  const auto add = [&]<typename Request>(std::string_view name,
                                         void (*serve)(PolicyEditor&, const ExchangePtr&, Request),
                                         Needs needs = Needs::kData) {
    const auto handler = [editor, serve](const ExchangePtr& exchange, Request& request) {
      serve(*editor, exchange, std::move(request));
    };
    table.AddUnary<Request>(name, handler, needs);
  };
  add("/etcdserverpb.Auth/AuthEnable", &ServePolicyEdit<pb::AuthEnableRequest>);
  add("/etcdserverpb.Auth/AuthDisable", &ServePolicyEdit<pb::AuthDisableRequest>);
  add("/etcdserverpb.Auth/UserAdd", &ServePolicyEdit<pb::AuthUserAddRequest>);
  add("/etcdserverpb.Auth/UserGet", &ServePolicyRead<pb::AuthUserGetRequest>);
  add("/etcdserverpb.Auth/UserList", &ServePolicyRead<pb::AuthUserListRequest>);
  add("/etcdserverpb.Auth/UserDelete", &ServePolicyEdit<pb::AuthUserDeleteRequest>);
  add("/etcdserverpb.Auth/UserChangePassword", &ServePolicyEdit<pb::AuthUserChangePasswordRequest>);
  add("/etcdserverpb.Auth/UserGrantRole", &ServePolicyEdit<pb::AuthUserGrantRoleRequest>);
  add("/etcdserverpb.Auth/UserRevokeRole", &ServePolicyEdit<pb::AuthUserRevokeRoleRequest>);
  add("/etcdserverpb.Auth/RoleAdd", &ServePolicyEdit<pb::AuthRoleAddRequest>);
  add("/etcdserverpb.Auth/RoleGet", &ServePolicyRead<pb::AuthRoleGetRequest>, Needs::kHistory);
  add("/etcdserverpb.Auth/RoleList", &ServePolicyRead<pb::AuthRoleListRequest>);
  add("/etcdserverpb.Auth/RoleDelete", &ServePolicyEdit<pb::AuthRoleDeleteRequest>);
  add("/etcdserverpb.Auth/RoleGrantPermission",
      &ServePolicyEdit<pb::AuthRoleGrantPermissionRequest>, Needs::kHistory);
  add("/etcdserverpb.Auth/RoleRevokePermission",
      &ServePolicyEdit<pb::AuthRoleRevokePermissionRequest>, Needs::kHistory);
}

}  // namespace quorate::etcd_api
