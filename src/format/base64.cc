#include "src/format/base64.h"

#include <openssl/evp.h>

#include <array>
#include <cstdint>

namespace quorate {
namespace {

constexpr std::string_view kDigits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

// -1 for the characters that are not digits.
constexpr std::array<std::int16_t, 256> kDigitValues = [] {
  std::array<std::int16_t, 256> values{};
  values.fill(-1);
  for (std::size_t value = 0; value < kDigits.size(); ++value) {
    values[static_cast<unsigned char>(kDigits[value])] = static_cast<std::int16_t>(value);
  }
  return values;
}();

std::string_view WithoutPadding(std::string_view text) {
  if (text.size() % 4 != 0) return text;
  for (int i = 0; i < 2 && text.ends_with('='); ++i) text.remove_suffix(1);
  return text;
}

}  // namespace

std::string EncodeBase64(std::string_view in) {
  std::string out((in.size() + 2) / 3 * 4, '\0');
  // OpenSSL also writes a final zero byte, where the string has its own.
  EVP_EncodeBlock(reinterpret_cast<unsigned char*>(out.data()),
                  reinterpret_cast<const unsigned char*>(in.data()), static_cast<int>(in.size()));
  return out;
}

std::optional<std::string> DecodeBase64(std::string_view text) {
  text = WithoutPadding(text);
  std::string out(text.size() * 3 / 4, '\0');
  char* next = out.data();
  std::uint32_t bits = 0;
  int count = 0;  // The number of bits not yet written to `out`.
  for (const char digit : text) {
    const int value = kDigitValues[static_cast<unsigned char>(digit)];
    if (value < 0) return std::nullopt;
    bits = bits << 6 | static_cast<std::uint32_t>(value);
    count += 6;
    if (count < 8) continue;
    count -= 8;
    *next++ = static_cast<char>(bits >> count & 0xff);
  }
  const bool rest_is_zero = (bits & ((1u << count) - 1)) == 0;
  if (count == 6 || !rest_is_zero) return std::nullopt;
  return out;
}

}  // namespace quorate
