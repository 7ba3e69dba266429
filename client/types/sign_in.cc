#include "client/types/sign_in.h"

#include "client/common/user_name.h"
#include "client/proto/limits.h"

namespace quorate::internal {

bool IsWellFormed(const SignIn& credentials) {
  return IsValidUserName(credentials.user) && credentials.secret.size() <= wire::kMaxSecretBytes;
}

}  // namespace quorate::internal
