// OpenSSL's access to a socket. Its built-in BIO would raise SIGPIPE, and needs a non-blocking
// socket.
#pragma once

#include <openssl/bio.h>

namespace quorate::tls {

// `descriptor` must outlive the BIO.
BIO* NewSocketBio(int& descriptor);

}  // namespace quorate::tls
