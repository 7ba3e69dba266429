#include "src/flags/text_file.h"

#include <algorithm>
#include <array>
#include <bit>
#include <boost/locale/utf.hpp>
#include <cstring>
#include <format>
#include <utility>

#include "client/common/zero_byte.h"

namespace quorate {
namespace {

using namespace std::string_view_literals;

constexpr std::array kCompressions = {
    Compression{0, "\x1f\x8b"sv, "gzip", "gzip -dc"},
    Compression{0, "\x28\xb5\x2f\xfd"sv, "zstd", "zstd -dc"},
    Compression{1, "7zXZ\0"sv, "xz", "xz -dc"},
    Compression{4, "1AY&SY"sv, "bzip2", "bzip2 -dc"},  // It follows "BZh" and a digit.
    Compression{0, "\x04\x22\x4d\x18"sv, "lz4", "lz4 -dc"},
    Compression{0, "PK\x03\x04"sv, "zip", "unzip -p"},
};

// Converts \r\n to \n. If the text has no \n at all, converts \r instead.
void NormalizeLineEndings(std::string& text) {
  if (text.find('\r') == std::string::npos) return;
  if (text.find('\n') == std::string::npos) {
    std::replace(text.begin(), text.end(), '\r', '\n');
    return;
  }
  std::size_t kept = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\r' && i + 1 < text.size() && text[i + 1] == '\n') continue;
    text[kept++] = text[i];
  }
  text.resize(kept);
}

}  // namespace

std::expected<DecodedText, std::string> DecodeText(std::string_view bytes) {
  const auto detected = DetectEncoding(bytes);
  if (!detected) return std::unexpected(detected.error());
  bytes.remove_prefix(detected->bom_bytes);
  DecodedText decoded;
  if (detected->encoding == Encoding::kUtf8) {
    decoded.text = bytes;
  } else {
    Utf16Decoder decoder(detected->encoding);
    if (!decoder.Decode(bytes, decoded.text) || !decoder.complete()) {
      return std::unexpected(
          "starts as UTF-16 but contains invalid UTF-16: the file may be corrupt");
    }
  }
  NormalizeLineEndings(decoded.text);
  if (auto valid = ValidateNoZeroByte(decoded.text); !valid) {
    return std::unexpected(std::move(valid.error()));
  }
  const std::size_t invalid = FindInvalidUtf8(decoded.text);
  if (invalid != std::string::npos) {
    const auto line = 1 + std::count(decoded.text.begin(),
                                     decoded.text.begin() + static_cast<long>(invalid), '\n');
    decoded.warning = "line " + std::to_string(line) + ": " +
                      DescribeInvalidUtf8(static_cast<unsigned char>(decoded.text[invalid]));
  }
  return decoded;
}

std::expected<DetectedEncoding, std::string> DetectEncoding(std::string_view head) {
  if (const Compression* compression = FindCompression(head)) {
    return std::unexpected("is compressed with " + std::string(compression->name) +
                           ": decompress it with " + std::string(compression->decompress_command));
  }
  if (head.starts_with("\xff\xfe\0\0"sv) || head.starts_with("\0\0\xfe\xff"sv)) {
    return std::unexpected("is UTF-32: convert it with iconv -f UTF-32 -t UTF-8");
  }
  if (head.starts_with("\xef\xbb\xbf")) return DetectedEncoding{Encoding::kUtf8, 3};
  if (head.starts_with("\xff\xfe")) return DetectedEncoding{Encoding::kUtf16Little, 2};
  if (head.starts_with("\xfe\xff")) return DetectedEncoding{Encoding::kUtf16Big, 2};
  return DetectedEncoding{};
}

const Compression* FindCompression(std::string_view head) {
  const auto* const found =
      std::find_if(kCompressions.begin(), kCompressions.end(), [&](const Compression& format) {
        return head.size() >= format.magic_offset &&
               head.substr(format.magic_offset).starts_with(format.magic);
      });
  return found == kCompressions.end() ? nullptr : found;
}

bool Utf16Decoder::Decode(std::string_view bytes, std::string& out) {
  namespace utf = boost::locale::utf;
  pending_ += bytes;
  std::u16string units(pending_.size() / 2, u'\0');
  std::memcpy(units.data(), pending_.data(), 2 * units.size());
  if (big_endian_ != (std::endian::native == std::endian::big)) {
    for (char16_t& unit : units) unit = std::rotl<std::uint16_t>(unit, 8);
  }
  auto decoded = units.begin();
  for (auto next = decoded;; decoded = next) {
    const utf::code_point point = utf::utf_traits<char16_t>::decode(next, units.end());
    if (point == utf::illegal) return false;
    if (point == utf::incomplete) break;
    AppendUtf8(out, point);
  }
  pending_.erase(0, 2 * static_cast<std::size_t>(decoded - units.begin()));
  return true;
}

std::string DescribeInvalidUtf8(unsigned char byte) {
  return std::format("not UTF-8 (0x{:02X}); {}", byte, kInvalidUtf8Hint);
}

}  // namespace quorate
