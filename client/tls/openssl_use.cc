#include "client/tls/openssl_use.h"

#include <openssl/crypto.h>

#include <atomic>
#include <cstdlib>

namespace quorate::tls {
namespace {

std::atomic<bool> openssl_ended = false;

void EndOpenSslUse() {
  openssl_ended = true;
  ForkGuard::AwaitOtherThreads();
}

// OpenSSL's first user decides whether an exit handler frees its global state. This function runs
// before main() and before the constructors of static objects, and declines the handler, so TLS
// works until the process ends. The priorities from 101 to 199 remain for the application.
//
// A shared library, or a program that loads this code with dlopen(), may still have come first.
// Exit handlers run in reverse order, so ours then precedes OpenSSL's.
[[gnu::constructor(200)]] void KeepOpenSslUntilExit() {
  // This call changes no function, and fails once OpenSSL has allocated memory.
  const bool first_user = CRYPTO_set_mem_functions(nullptr, nullptr, nullptr) == 1;
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
  if (!first_user) static_cast<void>(std::atexit(EndOpenSslUse));
}

}  // namespace

OpenSslUse::OpenSslUse() : allowed_(!openssl_ended) {}

}  // namespace quorate::tls
