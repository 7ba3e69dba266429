#include "src/flags/text_file.h"

#include <algorithm>
#include <array>
#include <cstdio>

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

constexpr std::size_t kSampleBytes = 4096;

void AppendUtf8(std::uint32_t code_point, std::string& out) {
  const auto append_continuation = [&](int shift) {
    out.push_back(static_cast<char>(0x80 | (code_point >> shift & 0x3f)));
  };
  if (code_point < 0x80) {
    out.push_back(static_cast<char>(code_point));
  } else if (code_point < 0x800) {
    out.push_back(static_cast<char>(0xc0 | code_point >> 6));
    append_continuation(0);
  } else if (code_point < 0x10000) {
    out.push_back(static_cast<char>(0xe0 | code_point >> 12));
    append_continuation(6);
    append_continuation(0);
  } else {
    out.push_back(static_cast<char>(0xf0 | code_point >> 18));
    append_continuation(12);
    append_continuation(6);
    append_continuation(0);
  }
}

bool IsPrintable(char c) {
  const auto byte = static_cast<unsigned char>(c);
  return (byte >= 0x20 && byte != 0x7f) || byte == '\t' || byte == '\n' || byte == '\r';
}

// Without a BOM, UTF-16 shows in the zero high bytes of ASCII characters, which UTF-8 text lacks.
// Requiring several of them and only printable characters keeps binary data from matching.
bool LooksLikeUtf16(std::string_view head, Encoding encoding) {
  head = head.substr(0, std::min(head.size(), kSampleBytes) & ~std::size_t{1});
  const std::size_t upper = encoding == Encoding::kUtf16Big ? 0 : 1;
  std::size_t ascii = 0;
  for (std::size_t i = 0; i < head.size(); i += 2) {
    if (head[i + 1 - upper] == '\0' && head[i + upper] == '\0') return false;
    if (head[i + upper] == '\0') ++ascii;
  }
  std::string text;
  return ascii >= 3 && ascii * 8 >= head.size() / 2 && Utf16Decoder(encoding).Decode(head, text) &&
         std::all_of(text.begin(), text.end(), IsPrintable);
}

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

tl::expected<DecodedText, std::string> DecodeText(std::string_view bytes) {
  const auto detected = DetectEncoding(bytes);
  if (!detected) return tl::make_unexpected(detected.error());
  bytes.remove_prefix(detected->bom_bytes);
  DecodedText decoded;
  if (detected->encoding == Encoding::kUtf8) {
    decoded.text = bytes;
  } else {
    Utf16Decoder decoder(detected->encoding);
    if (!decoder.Decode(bytes, decoded.text) || !decoder.complete()) {
      return tl::make_unexpected(
          "starts as UTF-16 but contains invalid UTF-16: the file may be corrupt");
    }
  }
  NormalizeLineEndings(decoded.text);
  const std::size_t invalid = FindInvalidUtf8(decoded.text);
  if (invalid != std::string::npos) {
    const auto line = 1 + std::count(decoded.text.begin(),
                                     decoded.text.begin() + static_cast<long>(invalid), '\n');
    decoded.warning = "line " + std::to_string(line) + ": " +
                      DescribeInvalidUtf8(static_cast<unsigned char>(decoded.text[invalid]));
  }
  return decoded;
}

tl::expected<DetectedEncoding, std::string> DetectEncoding(std::string_view head) {
  if (const Compression* compression = FindCompression(head)) {
    return tl::make_unexpected("is compressed with " + std::string(compression->name) +
                               ": decompress it with " +
                               std::string(compression->decompress_command));
  }
  if (head.starts_with("\xff\xfe\0\0"sv) || head.starts_with("\0\0\xfe\xff"sv)) {
    return tl::make_unexpected("is UTF-32: convert it with iconv -f UTF-32 -t UTF-8");
  }
  if (head.starts_with("\xef\xbb\xbf")) return DetectedEncoding{Encoding::kUtf8, 3};
  if (head.starts_with("\xff\xfe")) return DetectedEncoding{Encoding::kUtf16Little, 2};
  if (head.starts_with("\xfe\xff")) return DetectedEncoding{Encoding::kUtf16Big, 2};
  for (const Encoding encoding : {Encoding::kUtf16Little, Encoding::kUtf16Big}) {
    if (LooksLikeUtf16(head, encoding)) return DetectedEncoding{encoding, 0};
  }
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
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    if (!pending_byte_) {
      pending_byte_ = byte;
      continue;
    }
    const std::uint32_t unit =
        big_endian_ ? *pending_byte_ << 8 | byte : byte << 8 | *pending_byte_;
    pending_byte_.reset();
    if (!Add(unit, out)) return false;
  }
  return true;
}

bool Utf16Decoder::Add(std::uint32_t unit, std::string& out) {
  const bool low = unit >= 0xdc00 && unit < 0xe000;
  if (low != (high_surrogate_ != 0)) return false;
  if (unit >= 0xd800 && unit < 0xdc00) {
    high_surrogate_ = unit;
    return true;
  }
  AppendUtf8(low ? 0x10000 + ((high_surrogate_ - 0xd800) << 10) + (unit - 0xdc00) : unit, out);
  high_surrogate_ = 0;
  return true;
}

std::string DescribeInvalidUtf8(unsigned char byte) {
  std::array<char, 8> hex{};
  std::snprintf(hex.data(), hex.size(), "0x%02X", byte);
  return "not UTF-8 (" + std::string(hex.data()) + "); " + std::string(kInvalidUtf8Hint);
}

}  // namespace quorate
