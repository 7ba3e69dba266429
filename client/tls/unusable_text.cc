#include "client/tls/unusable_text.h"

#include <algorithm>
#include <string>

namespace quorate::tls {
namespace {

constexpr const char* kBinaryPart =
    "binary data that is not a whole revocation list. Convert its source with `openssl crl -inform "
    "DER -in FILE`, `openssl x509 -inform DER -in FILE` or `openssl pkcs7 -inform DER -print_certs "
    "-in FILE`";
constexpr const char* kUtf16Part =
    "text in UTF-16. Convert its source with `iconv -f UTF-16 -t UTF-8 FILE`";
constexpr const char* kPkcs7Part =
    "a PKCS #7 bundle. Convert its source with `openssl pkcs7 -print_certs -in FILE`";
constexpr const char* kDamagedPart =
    "a PEM block that is damaged, indented or of another kind. Remove it, or replace it with the "
    "output of `openssl crl -in FILE` or `openssl x509 -in FILE`";
constexpr const char* kBase64Part =
    "base64 outside a PEM block. Convert its source with `base64 -d FILE | openssl crl -inform "
    "DER`, or with `base64 -d FILE` if it encodes PEM";

// Text may have colour codes, and the end-of-file mark of DOS.
bool IsBinaryByte(char byte) {
  constexpr std::string_view kInText = "\t\v\f\r\x1a\x1b";
  return static_cast<unsigned char>(byte) < ' ' && kInText.find(byte) == std::string_view::npos;
}

// Looks for the encoded start of DER or PEM, which fingerprints and URLs lack.
bool HasBase64Object(std::string_view line) {
  constexpr std::string_view kAlphabet =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  constexpr std::size_t kMinLength = 60;  // encoders wrap lines no earlier
  for (; line.size() >= kMinLength; line.remove_prefix(1)) {
    if (!line.starts_with("MI") && !line.starts_with("LS0tLS1")) continue;
    if (line.substr(0, kMinLength).find_first_not_of(kAlphabet) == std::string_view::npos) {
      return true;
    }
  }
  return false;
}

// Null for a comment. `line` is a part of `text`.
const char* DescribeUnusableLine(std::string_view line, std::string_view text) {
  if (std::ranges::any_of(line, IsBinaryByte)) {
    constexpr std::string_view kUtf16Begin("B\0E\0G\0I\0N", 9);
    return text.find(kUtf16Begin) != std::string_view::npos ? kUtf16Part : kBinaryPart;
  }
  if (line.starts_with(kUtf8Mark)) line.remove_prefix(kUtf8Mark.size());
  line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
  if (line.starts_with('#') || line.starts_with(';') || line.starts_with("//")) return nullptr;
  if (line.starts_with("-----BEGIN PKCS7")) return kPkcs7Part;
  if (line.starts_with(kPemBegin) || line.starts_with(kPemEnd)) return kDamagedPart;
  return HasBase64Object(line) ? kBase64Part : nullptr;
}

}  // namespace

Validation<> ValidateComment(std::string_view text, std::size_t first_line) {
  std::string_view rest = text;
  for (std::size_t number = first_line; !rest.empty(); ++number) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    if (const char* const part = DescribeUnusableLine(line, text)) {
      return std::unexpected("line " + std::to_string(number) + " has " + part);
    }
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
  }
  return {};
}

}  // namespace quorate::tls
