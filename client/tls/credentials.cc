#include "client/tls/credentials.h"

#include <openssl/err.h>
#include <sys/stat.h>

#include <utility>

#include "client/tls/alpn.h"
#include "client/tls/openssl_use.h"
#include "client/tls/pem_file.h"
#include "client/tls/revocation_watch.h"
#include "client/tls/verification.h"

namespace quorate::tls {
namespace {

// The TLS 1.3 cipher suites, cheapest first.
constexpr const char* kCiphers =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";

constexpr const char* kProcessIsExiting = "the process is exiting";

std::unexpected<std::string> FileError(const std::string& file, const std::string& reason) {
  return std::unexpected(file + ": " + reason);
}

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
  return std::unexpected(DescribeVerifyError(
      &certificate, expired ? X509_V_ERR_CERT_HAS_EXPIRED : X509_V_ERR_CERT_NOT_YET_VALID));
}

bool HasCaFile(const Files& files) {
  return !files.external || !files.ca.empty();
}

std::expected<CertificateFile, std::string> ReadCaFile(const Files& files) {
  if (!HasCaFile(files)) return CertificateFile();
  auto read = ReadCertificateFile(files.ca);
  if (!read) return FileError(files.ca, read.error());
  return read;
}

void FreeContext(SSL_CTX* context) {
  if (const OpenSslUse openssl; openssl) SSL_CTX_free(context);
}

std::shared_ptr<SSL_CTX> NewContext(const CertificateFile& trusted) {
  SSL_CTX* const context = SSL_CTX_new(TLS_method());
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
  EnablePeerChecks(context);

  X509_STORE* const store = SSL_CTX_get_cert_store(context);
  // A trusted CA may be an intermediate whose issuer is not in the file.
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  for (const SharedCertificate& ca : trusted.certificates) X509_STORE_add_cert(store, ca.get());
  for (const SharedList& list : trusted.lists) X509_STORE_add_crl(store, list.get());
  return {context, FreeContext};
}

// Null unless the credentials are those of a member.
const Identity* MemberOf(const Credentials& credentials) {
  const auto& own = credentials.own_certificate();
  return own && own->identity && own->identity->member != 0 ? &*own->identity : nullptr;
}

Validation<> ValidateReplacement(const Files& files, const Credentials& old,
                                 const Credentials& loaded) {
  Validation<> valid;
  if (files.external) {
    valid = ValidateDates(*SSL_CTX_get0_certificate(loaded.context()));
  } else if (const Identity* const member = MemberOf(old)) {
    valid = loaded.ValidateForMember(*member);
  }
  if (!valid) return FileError(files.certificate, "the certificate " + valid.error());
  return {};
}

// A member that lacks its own CA would reject the other members too.
bool HasNeededCas(const Credentials& credentials) {
  if (MemberOf(credentials) == nullptr) return !credentials.authority().certificates.empty();
  const auto verified = VerifyChain(credentials.context(), OwnChain(credentials.context()),
                                    {.of_server = true, .ignores_expiry = true});
  return verified || verified.error().code == X509_V_ERR_CERT_REVOKED;
}

}  // namespace

Credentials::Credentials(CertificateFile trusted, std::shared_ptr<WatchedConnections> watched)
    : authority_(std::move(trusted)),
      connections_(std::move(watched)),
      context_(NewContext(authority_)) {}

Credentials::Loaded Credentials::Load(const Files& files) {
  const OpenSslUse openssl;
  if (!openssl) return FileError(files.ca, kProcessIsExiting);
  auto trusted = ReadCaFile(files);
  if (!trusted) return std::unexpected(trusted.error());
  return LoadWith(files, *std::move(trusted), std::make_shared<WatchedConnections>());
}

Credentials::Loaded Credentials::LoadWith(const Files& files, CertificateFile trusted,
                                          std::shared_ptr<WatchedConnections> watched) {
  if (HasCaFile(files) && trusted.certificates.empty()) {
    const std::string why = trusted.unusable.empty() ? "" : ": " + trusted.unusable.front().reason;
    return FileError(files.ca, "the file contains no PEM certificate" + why);
  }
  std::shared_ptr<Credentials> credentials(new Credentials(std::move(trusted), std::move(watched)));
  const Validation<> loaded = credentials->LoadOwnFiles(files);
  if (!loaded) return std::unexpected(loaded.error());
  return credentials;
}

Validation<> Credentials::LoadOwnFiles(const Files& files) {
  if (files.certificate.empty()) return {};
  for (const std::string* file : {&files.certificate, &files.key}) {
    if (const auto valid = ValidatePemSize(*file); !valid) return FileError(*file, valid.error());
  }
  if (SSL_CTX_use_certificate_chain_file(context(), files.certificate.c_str()) != 1) {
    return FileError(files.certificate, TakeOpenSslError());
  }
  const X509* const certificate = SSL_CTX_get0_certificate(context());
  if (SSL_CTX_use_PrivateKey_file(context(), files.key.c_str(), SSL_FILETYPE_PEM) != 1) {
    return FileError(files.key, TakeOpenSslError());
  }
  // OpenSSL keeps one certificate and key per key type, so a key of another type loads without an
  // error, and leaves the context without a current certificate.
  if (SSL_CTX_check_private_key(context()) != 1) {
    ERR_clear_error();
    return FileError(files.key, "the key does not match the certificate in " + files.certificate);
  }
  own_certificate_ = Describe(*certificate);
  return {};
}

std::shared_ptr<const Credentials> Credentials::WithAuthority(CertificateFile trusted) const {
  std::shared_ptr<Credentials> next(new Credentials(std::move(trusted), connections_));
  if (!own_certificate_) return next;
  STACK_OF(X509)* intermediates = nullptr;
  SSL_CTX_get0_chain_certs(context(), &intermediates);
  // They have passed this function's checks when they were loaded.
  static_cast<void>(SSL_CTX_use_cert_and_key(next->context(), SSL_CTX_get0_certificate(context()),
                                             SSL_CTX_get0_privatekey(context()), intermediates, 1));
  next->own_certificate_ = own_certificate_;
  return next;
}

Validation<> Credentials::ValidateForMember(const Identity& member) const {
  const Chain own = OwnChain(context());
  for (const bool as_server : {true, false}) {
    const auto verified = VerifyChain(context(), own, {.of_server = as_server});
    if (!verified) return std::unexpected(verified.error().reason);
  }
  return ValidateCertificate(*own.front(), {.cluster = member.cluster, .member = member.member});
}

std::expected<std::shared_ptr<ReloadableCredentials>, std::string> ReloadableCredentials::Open(
    const Files& files) {
  const Stamps before = StampsOf(files);
  auto loaded = Credentials::Load(files);
  if (!loaded) return std::unexpected(loaded.error());
  return std::shared_ptr<ReloadableCredentials>(
      new ReloadableCredentials(files, before, *std::move(loaded)));
}

std::shared_ptr<const Credentials> ReloadableCredentials::Get() const {
  const MutexLock lock(mutex_);
  return credentials_;
}

std::expected<bool, std::string> ReloadableCredentials::ReloadIfStable() {
  const MutexLock lock(reload_mutex_);
  const Stamps now = StampsOf(files_);
  if (std::exchange(seen_stamps_, now) != now) {
    reported_error_.clear();
    return false;
  }
  const std::string reported = reported_error_;
  auto reloaded = ReloadSeenFiles();
  if (!reloaded && reloaded.error() == reported) return false;
  return reloaded;
}

std::expected<bool, std::string> ReloadableCredentials::Reload() {
  const MutexLock lock(reload_mutex_);
  seen_stamps_ = StampsOf(files_);
  return ReloadSeenFiles();
}

std::expected<bool, std::string> ReloadableCredentials::ReloadSeenFiles() {
  if (loaded_stamps_ == seen_stamps_) return false;
  loaded_stamps_.reset();
  const Validation<> replaced = Replace();
  reported_error_ = replaced ? std::string() : replaced.error();
  if (!replaced) return std::unexpected(replaced.error());
  loaded_stamps_ = seen_stamps_;
  return true;
}

Validation<> ReloadableCredentials::Replace() {
  const OpenSslUse openssl;
  if (!openssl) return FileError(files_.ca, kProcessIsExiting);
  auto trusted = ReadCaFile(files_);
  if (!trusted) return std::unexpected(trusted.error());
  const auto old = Get();
  if (!trusted->unusable.empty()) trusted->AddListsOf(old->authority());
  if (trusted->HasDamagedCertificate()) trusted->AddCertificatesOf(old->authority());

  const auto loaded = Credentials::LoadWith(files_, *trusted, old->connections());
  Validation<> valid =
      loaded ? ValidateReplacement(files_, *old, **loaded) : std::unexpected(loaded.error());
  const auto next = valid ? *loaded : WithOldCertificate(old, *std::move(trusted));
  if (next == old) return valid;
  // In the other order, a connection that is made with `next` could be checked with `old`.
  next->connections()->Apply(next->context_);
  const MutexLock lock(mutex_);
  credentials_ = next;
  return valid;
}

// Returns `old` if nothing has changed, because a failed reload is retried again and again.
std::shared_ptr<const Credentials> ReloadableCredentials::WithOldCertificate(
    const std::shared_ptr<const Credentials>& old, CertificateFile trusted) {
  if (trusted == old->authority()) return old;
  if (auto next = old->WithAuthority(trusted); HasNeededCas(*next)) return next;
  trusted.certificates = old->authority().certificates;
  trusted.AddListsOf(old->authority());
  return trusted == old->authority() ? old : old->WithAuthority(std::move(trusted));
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
