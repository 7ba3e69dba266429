#include "client/types/sign_in.h"

#include "client/common/user_name.h"
#include "client/proto/limits.h"

namespace quorate::internal {

bool IsWellFormed(std::string_view user, std::string_view secret) {
  return IsValidUserName(user) && secret.size() <= wire::kMaxSecretBytes;
}

}  // namespace quorate::internal
