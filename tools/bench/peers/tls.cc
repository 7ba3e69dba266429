#include "tools/bench/peers/tls.h"

#include <openssl/err.h>

#include <array>
#include <stdexcept>

namespace quorate::peers {
namespace {

// A Go client and server agree on this cipher suite if the processor has AES instructions.
constexpr const char* kCipherSuite = "TLS_AES_128_GCM_SHA256";
constexpr std::array<unsigned char, 3> kHttp2Protocol{2, 'h', '2'};

using TlsContext = std::unique_ptr<SSL_CTX, void (*)(SSL_CTX*)>;

void RequireTls(bool succeeded, std::string_view step) {
  if (succeeded) return;
  const char* const reason = ERR_reason_error_string(ERR_get_error());
  throw std::runtime_error("TLS: cannot " + std::string(step) +
                           (reason != nullptr ? std::string(": ") + reason : ""));
}

TlsContext NewTlsContext(const std::string& directory) {
  TlsContext owner(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  SSL_CTX* const context = owner.get();
  RequireTls(
      context != nullptr && SSL_CTX_set_ciphersuites(context, kCipherSuite) == 1 &&
          SSL_CTX_set_alpn_protos(context, kHttp2Protocol.data(), kHttp2Protocol.size()) == 0,
      "create a context");
  const std::string authority = directory + "/authority.crt";
  const std::string certificate = directory + "/client.crt";
  const std::string key = directory + "/client.key";
  RequireTls(SSL_CTX_load_verify_file(context, authority.c_str()) == 1, "load " + authority);
  RequireTls(SSL_CTX_use_certificate_chain_file(context, certificate.c_str()) == 1,
             "load " + certificate);
  RequireTls(SSL_CTX_use_PrivateKey_file(context, key.c_str(), SSL_FILETYPE_PEM) == 1,
             "load " + key);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  return owner;
}

}  // namespace

TlsSession::TlsSession(int socket, const std::string& directory) {
  ssl_.reset(SSL_new(NewTlsContext(directory).get()));  // The session holds a reference to it.
  RequireTls(ssl_ && SSL_set_fd(ssl_.get(), socket) == 1 && SSL_connect(ssl_.get()) == 1,
             "complete the handshake");
  SSL_set_bio(ssl_.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
}

void TlsSession::Decrypt(std::string_view received, std::string& plain) {
  std::size_t size = 0;
  RequireTls(BIO_write_ex(SSL_get_rbio(ssl_.get()), received.data(), received.size(), &size) == 1,
             "buffer a record");
  std::array<char, SSL3_RT_MAX_PLAIN_LENGTH> record;
  while (SSL_read_ex(ssl_.get(), record.data(), record.size(), &size) == 1) {
    plain.append(record.data(), size);
  }
  RequireTls(SSL_get_error(ssl_.get(), 0) == SSL_ERROR_WANT_READ, "read");
}

void TlsSession::Encrypt(std::string& data) {
  std::size_t size = 0;
  RequireTls(SSL_write_ex(ssl_.get(), data.data(), data.size(), &size) == 1, "write");
  BIO* const records = SSL_get_wbio(ssl_.get());
  data.resize(BIO_ctrl_pending(records));
  RequireTls(BIO_read_ex(records, data.data(), data.size(), &size) == 1, "write");
}

}  // namespace quorate::peers
