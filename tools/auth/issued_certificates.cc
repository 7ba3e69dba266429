#include "tools/auth/issued_certificates.h"

#include <openssl/bn.h>

#include <array>
#include <cerrno>
#include <cstddef>
#include <fstream>
#include <memory>
#include <sstream>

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

// Empty if the file is missing.
Parsed<std::string> ReadRecordText(const std::string& path) {
  std::ifstream in(path);
  std::string text;
  if (!in && errno == ENOENT) return text;
  std::array<char, 4096> chunk{};
  while (in) {
    in.read(chunk.data(), static_cast<std::streamsize>(chunk.size()));
    text.append(chunk.data(), static_cast<std::size_t>(in.gcount()));
  }
  if (!in.eof()) return std::unexpected(DescribeErrno(path));
  return text;
}

}  // namespace

std::string CertificateNameOf(const tls::Identity& role) {
  return role.member != 0 ? "member" + std::to_string(role.member) : role.client;
}

IssuedCertificates::IssuedCertificates(const std::string& directory)
    : path_(directory + "/authority.issued") {}

Parsed<IssuedCertificates> IssuedCertificates::Read(const std::string& directory) {
  IssuedCertificates record(directory);
  const auto text = ReadRecordText(record.path_);
  if (!text) return std::unexpected(text.error());
  std::istringstream in(*text);
  std::string line;
  for (std::size_t number = 1; std::getline(in, line); ++number) {
    if (line.ends_with('\r')) line.pop_back();  // Git may have changed the line ends
    if (line.empty()) continue;
    const std::size_t space = line.find(' ');
    const std::string serial = line.substr(0, space);
    if (space == std::string::npos || !IsHexadecimalSerial(serial)) {
      return std::unexpected(record.path_ + ": line " + std::to_string(number) +
                             " is not a serial number and a name. Restore or correct the file");
    }
    record.serials_[Unescape(line.substr(space + 1))].insert(serial);
  }
  return record;
}

void IssuedCertificates::Add(const std::string& name, const X509& certificate) {
  const std::string serial = HexadecimalSerialOf(certificate);
  AddSerial(name, serial);
  const tls::Certificate described = tls::Describe(certificate);
  if (described.identity) AddSerial(CertificateNameOf(*described.identity), serial);
}

void IssuedCertificates::AddSerial(const std::string& name, const std::string& serial) {
  if (!serials_[name].insert(serial).second) return;
  added_lines_.append(serial).append(" ").append(Escape(name)).append("\n");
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
  if (added_lines_.empty()) return "";
  auto text = ReadRecordText(path_);
  if (!text) return text.error();
  if (!text->empty() && !text->ends_with('\n')) text->push_back('\n');
  return WritePrivateFile(path_, text->append(added_lines_));
}

}  // namespace quorate::tools
