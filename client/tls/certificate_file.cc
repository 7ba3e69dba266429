#include "client/tls/certificate_file.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdio>
#include <iterator>
#include <system_error>
#include <utility>

#include "client/tls/openssl_use.h"
#include "client/tls/pem_file.h"
#include "client/tls/unusable_text.h"

namespace quorate::tls {
namespace {

bool IsSameCertificate(const SharedCertificate& one, const SharedCertificate& other) {
  return X509_cmp(one.get(), other.get()) == 0;
}

bool IsSameList(const SharedList& one, const SharedList& other) {
  return X509_CRL_match(one.get(), other.get()) == 0;
}

template <typename Part, typename IsSame>
void AppendMissing(const std::vector<Part>& from, std::vector<Part>& to, IsSame is_same) {
  for (const Part& part : from) {
    const auto matches = [&](const Part& known) { return is_same(known, part); };
    if (std::ranges::none_of(to, matches)) to.push_back(part);
  }
}

// Each Take function adds the object at the start of `bytes` to `file`, and returns its size. It
// returns 0 if there is none.
std::size_t TakeDerList(std::string_view bytes, CertificateFile& file) {
  const auto* const begin = reinterpret_cast<const unsigned char*>(bytes.data());
  const unsigned char* end = begin;
  SharedList list = Own(d2i_X509_CRL(nullptr, &end, static_cast<long>(bytes.size())));
  if (list == nullptr) return 0;
  file.lists.push_back(std::move(list));
  return static_cast<std::size_t>(end - begin);
}

struct PemBlock {
  std::string label{};  // empty if the block is damaged
  std::string der{};
};

PemBlock DecodePemBlock(std::string_view block) {
  const std::string text = std::string(block).append("\n");
  const std::unique_ptr<BIO, decltype(&BIO_free)> in(
      BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), &BIO_free);
  char* label = nullptr;
  char* headers = nullptr;
  unsigned char* der = nullptr;
  long size = 0;
  if (PEM_read_bio(in.get(), &label, &headers, &der, &size) != 1) return {};
  PemBlock decoded{.label = label, .der = std::string(der, der + size)};
  OPENSSL_free(label);
  OPENSSL_free(headers);
  OPENSSL_free(der);
  return decoded;
}

// Null if the block is of another kind.
SharedCertificate CertificateIn(const PemBlock& block) {
  const auto* der = reinterpret_cast<const unsigned char*>(block.der.data());
  const auto size = static_cast<long>(block.der.size());
  if (block.label == PEM_STRING_X509_TRUSTED) return Own(d2i_X509_AUX(nullptr, &der, size));
  if (block.label != PEM_STRING_X509 && block.label != PEM_STRING_X509_OLD) return nullptr;
  return Own(d2i_X509(nullptr, &der, size));
}

// Includes both markers. Empty if the block does not end before the next one begins.
std::string_view FirstPemBlock(std::string_view bytes) {
  constexpr std::string_view kDashes = "-----";
  bytes = bytes.substr(0, bytes.find(kPemBegin, 1));
  const std::size_t end = bytes.find(kPemEnd);
  if (end == std::string_view::npos) return {};
  const std::size_t dashes = bytes.find(kDashes, end + kPemEnd.size());
  if (dashes == std::string_view::npos) return {};
  return bytes.substr(0, dashes + kDashes.size());
}

std::size_t TakePemBlock(std::string_view bytes, bool starts_line, CertificateFile& file) {
  const std::string_view text = FirstPemBlock(bytes);
  if (text.empty()) return 0;
  const PemBlock block = DecodePemBlock(text);
  if (block.label.ends_with("PRIVATE KEY") || block.label.ends_with("PARAMETERS") ||
      TakeDerList(block.der, file) > 0) {
    return text.size();
  }
  SharedCertificate certificate = CertificateIn(block);
  if (certificate == nullptr || !starts_line) return 0;
  file.certificates.push_back(std::move(certificate));
  return text.size();
}

// A sequence starts with the byte of the digit 0. Only the long form of its length, which nearly
// all lists have, tells it from text.
bool MayStartDer(std::string_view bytes, bool starts_line) {
  if (bytes.size() < 2 || bytes[0] != '0') return false;
  return starts_line || (static_cast<unsigned char>(bytes[1]) & 0xf8) == 0x80;
}

// `gap` precedes `bytes`, and starts at the end of the previous object.
std::size_t TakeObject(std::string_view gap, std::string_view bytes, CertificateFile& file) {
  const bool starts_line = gap.empty() || gap.ends_with('\n') || gap.ends_with(kUtf8Mark);
  if (bytes.starts_with(kPemBegin)) return TakePemBlock(bytes, starts_line, file);
  return MayStartDer(bytes, starts_line) ? TakeDerList(bytes, file) : 0;
}

void CheckGap(std::string_view gap, std::size_t first_line, CertificateFile& file) {
  if (auto valid = ValidateComment(gap, first_line); !valid) {
    file.unusable.push_back({.bytes = std::string(gap), .reason = std::move(valid.error())});
  }
}

}  // namespace

SharedCertificate Own(X509* certificate) {
  if (certificate == nullptr) return nullptr;
  return {certificate, [](X509* owned) {
            if (const OpenSslUse openssl; openssl) X509_free(owned);
          }};
}

SharedList Own(X509_CRL* list) {
  if (list == nullptr) return nullptr;
  return {list, [](X509_CRL* owned) {
            if (const OpenSslUse openssl; openssl) X509_CRL_free(owned);
          }};
}

void CertificateFile::AddCertificatesOf(const CertificateFile& other) {
  AppendMissing(other.certificates, certificates, IsSameCertificate);
}

void CertificateFile::AddListsOf(const CertificateFile& other) {
  AppendMissing(other.lists, lists, IsSameList);
}

bool CertificateFile::HasDamagedCertificate() const {
  return std::ranges::any_of(unusable, [](const UnusablePart& part) {
    // A block that is commented out or indented has been withdrawn on purpose.
    constexpr std::string_view kAfterLineEnd = "\n-----BEGIN CERTIFICATE-----";
    return part.bytes.starts_with(kAfterLineEnd.substr(1)) ||
           part.bytes.find(kAfterLineEnd) != std::string::npos;
  });
}

bool CertificateFile::operator==(const CertificateFile& other) const {
  return std::ranges::equal(certificates, other.certificates, IsSameCertificate) &&
         std::ranges::equal(lists, other.lists, IsSameList) && unusable == other.unusable;
}

CertificateFile ParseCertificateFile(std::string_view bytes) {
  CertificateFile file;
  std::size_t line = 1;  // at the start of `bytes`
  for (std::size_t gap = 0; gap < bytes.size();) {
    const std::size_t size = TakeObject(bytes.substr(0, gap), bytes.substr(gap), file);
    if (size == 0) {
      ++gap;
      continue;
    }
    CheckGap(bytes.substr(0, gap), line, file);
    line += static_cast<std::size_t>(std::ranges::count(bytes.substr(0, gap + size), '\n'));
    bytes.remove_prefix(gap + size);
    gap = 0;
  }
  CheckGap(bytes, line, file);
  ERR_clear_error();
  return file;
}

std::expected<CertificateFile, std::string> ReadCertificateFile(const std::string& path) {
  const auto close_file = [](std::FILE* opened) { std::fclose(opened); };
  const std::unique_ptr<std::FILE, decltype(close_file)> in(std::fopen(path.c_str(), "re"),
                                                            close_file);
  std::string bytes;
  std::array<char, 4096> chunk{};
  while (in != nullptr && std::feof(in.get()) == 0 && std::ferror(in.get()) == 0) {
    bytes.append(chunk.data(), std::fread(chunk.data(), 1, chunk.size(), in.get()));
    if (std::ssize(bytes) > kMaxPemFileBytes) return std::unexpected(PemFileTooLargeText());
  }
  if (in == nullptr || std::ferror(in.get()) != 0) {
    return std::unexpected("the file cannot be read: " + std::generic_category().message(errno));
  }
  return ParseCertificateFile(bytes);
}

}  // namespace quorate::tls
