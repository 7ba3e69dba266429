#include "tools/auth/replaced_certificates.h"

#include <openssl/pem.h>

#include <filesystem>
#include <system_error>

#include "client/tls/certificate.h"

namespace quorate::tools {
namespace {

constexpr const char* kReplacedSuffix = ".replaced";

}  // namespace

Parsed<OwnedPemEntries> ReadReplacedCertificates(const std::string& path) {
  std::error_code error;
  if (!std::filesystem::exists(path + kReplacedSuffix, error) && !error) {
    return OwnedPemEntries(sk_X509_INFO_new_null());
  }
  return ReadPemEntries(path + kReplacedSuffix);
}

std::string AddReplacedCertificate(const std::string& path, const X509& certificate) {
  const Parsed<OwnedPemEntries> earlier = ReadReplacedCertificates(path);
  if (!earlier) return earlier.error();
  return WritePrivateFile(path + kReplacedSuffix, [&](std::FILE* file) {
    for (int i = 0; i < sk_X509_INFO_num(earlier->get()); ++i) {
      const X509* const kept = sk_X509_INFO_value(earlier->get(), i)->x509;
      if (kept == nullptr || tls::Describe(*kept).not_after < tls::Now()) continue;
      if (PEM_write_X509(file, kept) != 1) return false;
    }
    return PEM_write_X509(file, &certificate) == 1;
  });
}

}  // namespace quorate::tools
