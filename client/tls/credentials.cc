#include "client/tls/credentials.h"

#include <openssl/err.h>
#include <sys/stat.h>

#include <utility>

#include "client/tls/alpn.h"
#include "client/tls/openssl_use.h"
#include "client/tls/pem_file.h"
#include "client/tls/revocation.h"
#include "client/tls/revocation_watch.h"

namespace quorate::tls {
namespace {

// The TLS 1.3 cipher suites, cheapest first.
constexpr const char* kCiphers =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";

// Describes OpenSSL's last error and clears its error queue.
std::string TakeOpenSslError() {
  const unsigned long error = ERR_peek_error();
  ERR_clear_error();
  if (ERR_SYSTEM_ERROR(error)) return "the file cannot be read";
  const char* const reason = ERR_reason_error_string(error);
  return reason != nullptr ? reason : "the file is not in PEM format";
}

// Rejects encrypted keys, because there is no way to prompt for the password.
int NoPassword(char*, int, int, void*) {
  return -1;
}

Validation<> ValidateDates(const X509& certificate) {
  const Certificate described = Describe(certificate);
  const bool expired = described.not_after < Now();
  if (!expired && described.not_before <= Now()) return {};
  return tl::make_unexpected(DescribeVerifyError(
      &certificate, expired ? X509_V_ERR_CERT_HAS_EXPIRED : X509_V_ERR_CERT_NOT_YET_VALID));
}

// Revocation lists always apply, but only a reload that was accepted removes CAs. A node's gateways
// open its files at any time, even files that the node has rejected as unusable.
void ApplyToOpenConnections(const std::shared_ptr<const Credentials>& loaded,
                            bool drops_missing_cas) {
  EndRevokedConnections(loaded->ca_file(), {loaded, SSL_CTX_get_cert_store(loaded->context())},
                        drops_missing_cas);
}

}  // namespace

void Credentials::Free::operator()(SSL_CTX* context) const {
  if (const OpenSslUse openssl; openssl) SSL_CTX_free(context);
}

Credentials::Loaded Credentials::Load(const Files& files) {
  const auto fail = [](const std::string& file, const std::string& reason) {
    return tl::make_unexpected(file + ": " + reason);
  };
  for (const std::string* file : {&files.ca, &files.certificate, &files.key}) {
    if (const auto valid = ValidatePemSize(*file); !valid) return fail(*file, valid.error());
  }
  const OpenSslUse openssl;
  if (!openssl) return fail(files.ca, "the process is exiting");
  std::shared_ptr<Credentials> credentials(new Credentials());
  credentials->ca_file_ = files.ca;
  credentials->context_.reset(SSL_CTX_new(TLS_method()));
  SSL_CTX* const context = credentials->context();
  ERR_clear_error();
  SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
  SSL_CTX_set_ciphersuites(context, kCiphers);
  SSL_CTX_set_options(context, SSL_OP_IGNORE_UNEXPECTED_EOF | SSL_OP_CIPHER_SERVER_PREFERENCE);
  // Connections are long-lived, so session resumption is not worth its cost. It would also skip
  // the check for revocation.
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_read_ahead(context, 1);
  SSL_CTX_set_default_passwd_cb(context, NoPassword);
  EnableAlpn(context);

  const bool has_ca = !files.external || !files.ca.empty();
  if (has_ca && SSL_CTX_load_verify_file(context, files.ca.c_str()) != 1) {
    return fail(files.ca, TakeOpenSslError());
  }
  X509_STORE* const trusted = SSL_CTX_get_cert_store(context);
  // A trusted CA may be an intermediate whose issuer is not in the file.
  X509_STORE_set_flags(trusted, X509_V_FLAG_PARTIAL_CHAIN);
  X509_STORE_set_verify_cb(trusted, RevocationCallback);
  if (files.certificate.empty()) return credentials;
  if (SSL_CTX_use_certificate_chain_file(context, files.certificate.c_str()) != 1) {
    return fail(files.certificate, TakeOpenSslError());
  }
  const X509* const certificate = SSL_CTX_get0_certificate(context);
  if (SSL_CTX_use_PrivateKey_file(context, files.key.c_str(), SSL_FILETYPE_PEM) != 1) {
    return fail(files.key, TakeOpenSslError());
  }
  // OpenSSL keeps one certificate and key per key type, so a key of another type loads without an
  // error, and leaves the context without a current certificate.
  if (SSL_CTX_check_private_key(context) != 1) {
    ERR_clear_error();
    return fail(files.key, "the key does not match the certificate in " + files.certificate);
  }
  credentials->own_certificate_ = Describe(*certificate);
  return credentials;
}

Validation<> Credentials::ValidateForMember(const Identity& member) const {
  X509* const certificate = SSL_CTX_get0_certificate(context());
  STACK_OF(X509)* intermediates = nullptr;
  SSL_CTX_get0_chain_certs(context(), &intermediates);
  for (const char* purpose : {"ssl_server", "ssl_client"}) {
    const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> check(
        X509_STORE_CTX_new(), &X509_STORE_CTX_free);
    X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(context()), certificate, intermediates);
    X509_STORE_CTX_set_default(check.get(), purpose);
    if (X509_verify_cert(check.get()) == 1) continue;
    ERR_clear_error();
    return tl::make_unexpected(DescribeVerifyError(X509_STORE_CTX_get_current_cert(check.get()),
                                                   X509_STORE_CTX_get_error(check.get())));
  }
  return ValidateCertificate(*certificate, {.cluster = member.cluster, .member = member.member});
}

tl::expected<std::shared_ptr<ReloadableCredentials>, std::string> ReloadableCredentials::Open(
    const Files& files) {
  const Stamps before = StampsOf(files);
  auto loaded = Credentials::Load(files);
  if (!loaded) return tl::make_unexpected(loaded.error());
  ApplyToOpenConnections(*loaded, /*drops_missing_cas=*/false);
  return std::shared_ptr<ReloadableCredentials>(
      new ReloadableCredentials(files, before, *std::move(loaded)));
}

std::shared_ptr<const Credentials> ReloadableCredentials::Get() const {
  const MutexLock lock(mutex_);
  return credentials_;
}

tl::expected<bool, std::string> ReloadableCredentials::ReloadIfStable() {
  const Stamps now = StampsOf(files_);
  std::string reported;
  {
    const MutexLock lock(mutex_);
    if (std::exchange(seen_stamps_, now) != now) {
      reported_error_.clear();
      return false;
    }
    reported = reported_error_;
  }
  auto reloaded = Reload();
  if (!reloaded && reloaded.error() == reported) return false;
  return reloaded;
}

tl::expected<bool, std::string> ReloadableCredentials::Reload() {
  const Stamps now = StampsOf(files_);
  {
    const MutexLock lock(mutex_);
    seen_stamps_ = now;
    if (now == loaded_stamps_) return false;
  }
  auto loaded = Credentials::Load(files_);
  const Validation<> valid =
      loaded ? ValidateReplacement(**loaded) : tl::make_unexpected(loaded.error());
  if (loaded) ApplyToOpenConnections(*loaded, /*drops_missing_cas=*/valid.has_value());
  const MutexLock lock(mutex_);
  if (loaded) last_loaded_ = *loaded;
  reported_error_ = valid ? std::string() : valid.error();
  if (!valid) return tl::make_unexpected(valid.error());
  credentials_ = *std::move(loaded);
  loaded_stamps_ = now;
  return true;
}

Validation<> ReloadableCredentials::ValidateReplacement(const Credentials& loaded) const {
  const OpenSslUse openssl;
  if (!openssl) return tl::make_unexpected("the process is exiting");
  const auto old = Get();
  const auto& own = old->own_certificate();
  Validation<> valid;
  if (files_.external) {
    valid = ValidateDates(*SSL_CTX_get0_certificate(loaded.context()));
  } else if (own && own->identity && own->identity->member != 0) {
    valid = loaded.ValidateForMember(*own->identity);
  }
  if (!valid) return tl::make_unexpected(files_.certificate + ": the certificate " + valid.error());
  return {};
}

ReloadableCredentials::Stamps ReloadableCredentials::StampsOf(const Files& files) {
  Stamps stamps;
  std::size_t next = 0;
  for (const std::string* file : {&files.ca, &files.certificate, &files.key}) {
    struct stat found{};
    if (!file->empty() && ::stat(file->c_str(), &found) == 0) {
      stamps[next] = {found.st_ino, found.st_size,
                      std::int64_t{found.st_ctim.tv_sec} * 1'000'000'000 + found.st_ctim.tv_nsec};
    }
    ++next;
  }
  return stamps;
}

}  // namespace quorate::tls
