// The client's side of mutual TLS, with the files that `quorate certs create` writes.
#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <string>
#include <string_view>

namespace quorate::peers {

class TlsSession {
 public:
  // Completes the handshake on a blocking socket, and then leaves the socket to the caller.
  // `directory` contains authority.crt, client.crt and client.key. All errors throw an exception.
  TlsSession(int socket, const std::string& directory);

  // Appends the content of all complete records to `plain`.
  void Decrypt(std::string_view received, std::string& plain);
  // Replaces `data` with the records to send.
  void Encrypt(std::string& data);

 private:
  std::unique_ptr<SSL, void (*)(SSL*)> ssl_{nullptr, SSL_free};
};

}  // namespace quorate::peers
