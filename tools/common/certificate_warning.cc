#include "tools/common/certificate_warning.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <atomic>
#include <filesystem>
#include <memory>

#include "client/tls/certificate_expiry.h"
#include "client/tls/certificate_file.h"
#include "tools/common/credential_files.h"
#include "tools/common/output.h"

namespace quorate::tools {
namespace {

std::atomic<bool> certificate_checked{false};

void WarnOfUnusableParts(const std::string& file) {
  const auto contents = tls::ReadCertificateFile(KeepPemFile(file));
  if (!contents || contents->certificates.empty()) return;  // The client reports that.
  for (const auto& part : contents->unusable) {
    PrintError("warning: " + Escape(file) + ": " + part.reason);
  }
}

// The client reports a file that cannot be loaded. It also needs the contents of a pipe.
void WarnOfExpiringCertificate(const std::string& file) {
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(file, ignored)) return;
  const std::unique_ptr<BIO, decltype(&BIO_free)> in(BIO_new_file(file.c_str(), "r"), &BIO_free);
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(
      in ? PEM_read_bio_X509(in.get(), nullptr, nullptr, nullptr) : nullptr, &X509_free);
  ERR_clear_error();
  if (certificate == nullptr) return;
  const auto warning = tls::ExpiryWarning(tls::Describe(*certificate), Escape(file), tls::Now());
  if (warning) PrintError("warning: " + *warning);
}

}  // namespace

void SuppressCertificateWarning() {
  certificate_checked = true;
}

void WarnOfCertificateFiles(const std::string& authority, const std::string& certificate) {
  if (certificate_checked.exchange(true)) return;
  if (!authority.empty()) WarnOfUnusableParts(authority);
  WarnOfExpiringCertificate(certificate);
}

}  // namespace quorate::tools
