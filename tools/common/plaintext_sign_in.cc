#include "tools/common/plaintext_sign_in.h"

#include "quorate/client.h"

namespace quorate::tools {

bool NeedsPlaintextSignIn(const Options& options) {
  if (options.sign_in.secret.empty() || !options.tls.authority.empty()) return false;
  Options anonymous = options;
  anonymous.sign_in = {};
  anonymous.observer = {};
  anonymous.timeout = options.dial_timeout;
  const Result<Access> access = Client(anonymous).ReadAccess();
  return access ? access->enforced : access.error().code == ErrorCode::kDenied;
}

}  // namespace quorate::tools
