#include "tools/auth/issued_certificates.h"

#include <openssl/bn.h>

#include <cerrno>
#include <cstddef>
#include <cstdio>
#include <fstream>
#include <memory>

#include "src/format/escape.h"
#include "tools/auth/pem_files.h"

namespace quorate::tools {
namespace {

std::string HexadecimalSerialOf(const X509& certificate) {
  const std::unique_ptr<BIGNUM, decltype(&BN_free)> number(
      ASN1_INTEGER_to_BN(X509_get0_serialNumber(&certificate), nullptr), &BN_free);
  char* const digits = BN_bn2hex(number.get());
  std::string serial(digits);
  OPENSSL_free(digits);
  return serial;
}

bool IsHexadecimalSerial(const std::string& text) {
  BIGNUM* number = nullptr;
  const int length = BN_hex2bn(&number, text.c_str());
  BN_free(number);
  return length > 0 && static_cast<std::size_t>(length) == text.size();
}

}  // namespace

std::string CertificateNameOf(const tls::Identity& role) {
  return role.member != 0 ? "member" + std::to_string(role.member) : role.client;
}

Parsed<IssuedCertificates> IssuedCertificates::Read(const std::string& directory) {
  IssuedCertificates record;
  record.path_ = directory + "/authority.issued";
  std::ifstream in(record.path_);
  if (!in && errno == ENOENT) return record;
  std::string line;
  for (std::size_t number = 1; std::getline(in, line); ++number) {
    if (line.ends_with('\r')) line.pop_back();  // Git may have changed the line ends
    if (line.empty()) continue;
    const std::size_t space = line.find(' ');
    const std::string serial = line.substr(0, space);
    if (space == std::string::npos || !IsHexadecimalSerial(serial)) {
      return tl::make_unexpected(record.path_ + ": line " + std::to_string(number) +
                                 " is not a serial number and a name. Restore or correct the file");
    }
    record.serials_[Unescape(line.substr(space + 1))].insert(serial);
  }
  if (!in.eof()) return tl::make_unexpected(DescribeErrno(record.path_));
  return record;
}

void IssuedCertificates::Add(const std::string& name, const X509& certificate) {
  const std::string serial = HexadecimalSerialOf(certificate);
  AddSerial(name, serial);
  const tls::Certificate described = tls::Describe(certificate);
  if (described.identity) AddSerial(CertificateNameOf(*described.identity), serial);
}

void IssuedCertificates::AddSerial(const std::string& name, const std::string& serial) {
  if (serials_[name].insert(serial).second) has_changed_ = true;
}

bool IssuedCertificates::Contains(const std::string& name, const X509& certificate) const {
  const auto found = serials_.find(name);
  return found != serials_.end() && found->second.contains(HexadecimalSerialOf(certificate));
}

std::set<std::string> IssuedCertificates::SerialsOf(const std::string& name) const {
  const auto found = serials_.find(name);
  return found != serials_.end() ? found->second : std::set<std::string>();
}

std::string IssuedCertificates::Save() const {
  if (!has_changed_) return "";
  std::string text;
  for (const auto& [name, serials] : serials_) {
    const std::string escaped = Escape(name);
    for (const std::string& serial : serials) {
      text.append(serial).append(" ").append(escaped).append("\n");
    }
  }
  return WritePrivateFile(path_, text);
}

}  // namespace quorate::tools
