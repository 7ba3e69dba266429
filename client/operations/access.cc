// Calls that read or change users, roles and permissions.
#include "quorate/access.h"

#include <utility>

#include "client/common/parse.h"
#include "client/common/user_name.h"
#include "client/common/utf8.h"
#include "client/operations/make_call.h"
#include "client/proto/wire.pb.h"
#include "client/types/access.h"

namespace quorate {

using internal::CallPtr;
using internal::NewCall;
using internal::Operation;

namespace {

// Protobuf cannot carry a name that is not UTF-8. Any other name is left to the node.
void AddNamesThatAreNotUtf8(const std::vector<std::string>& removed,
                            std::vector<std::string>& names) {
  for (const std::string& name : removed) {
    if (FindInvalidUtf8(name) != std::string_view::npos) names.push_back(name);
  }
}

Validation<internal::ErrorPtr> ValidateAccessChange(const AccessChange& change) {
  std::vector<std::string> names;
  for (const User& user : change.users) {
    if (user.secret.size() > wire::kMaxSecretBytes) {
      return internal::TooLarge("a password", user.secret.size(), wire::kMaxSecretBytes);
    }
    if (!user.bcrypt_hash.empty() && !user.bcrypt_hash.starts_with("$2")) {
      return internal::Invalid("bcrypt_hash must have the form $2a$10$...");
    }
    names.push_back(user.name);
    names.insert(names.end(), user.roles.begin(), user.roles.end());
  }
  for (const Role& role : change.roles) names.push_back(role.name);
  AddNamesThatAreNotUtf8(change.removed_users, names);
  AddNamesThatAreNotUtf8(change.removed_roles, names);
  for (const std::string& name : names) {
    if (IsValidUserName(name)) continue;
    return internal::Invalid(Quoted(name) +
                             " is not a valid user or role name: " + std::string(kUserNameRule));
  }
  return {};
}

}  // namespace

CallPtr AsyncCalls::MakeReadAccess(const CallOptions& o) {
  static constexpr Operation kRead{.name = "read_access", .type = wire::FrameType::kAccess};
  return NewCall(kRead, o);
}

CallPtr AsyncCalls::MakeChangeAccess(const AccessChange& change, const CallOptions& o) {
  static constexpr Operation kChange{.name = "change_access"};
  CallPtr call = NewCall(kChange, o);
  Require(*call, ValidateAccessChange(change));
  if (call->invalid) return call;
  wire::Command command;
  *command.mutable_change_access() = internal::ToWire(change);
  call->request = internal::WriteRequest{.command = command.SerializeAsString()};
  return call;
}

}  // namespace quorate
