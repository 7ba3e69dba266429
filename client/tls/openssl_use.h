// Keeps a client's calls into OpenSSL safe while another thread exits or forks.
#pragma once

#include "client/common/fork.h"

namespace quorate::tls {

// Marks a scope that calls OpenSSL. A fork waits for it, so that the child does not inherit one of
// OpenSSL's global locks in the locked state. OpenSSL's exit handler waits for it too.
class OpenSslUse {
 public:
  OpenSslUse();

  // False if OpenSSL's exit handler may have run. Even freeing an object is then unsafe.
  explicit operator bool() const { return allowed_; }

 private:
  ForkGuard guard_;
  const bool allowed_;
};

}  // namespace quorate::tls
