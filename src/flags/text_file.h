// Converts text files that users supply, such as configuration files and imports, to UTF-8 with \n
// line endings and no byte-order mark (BOM). Compressed files and UTF-32 are recognised by their
// first bytes and rejected. Only a BOM selects UTF-16. Text with a zero byte is rejected, because
// it is probably UTF-16 without one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "client/common/utf8.h"

namespace quorate {

struct DecodedText {
  std::string text;
  // Describes the first byte that is invalid UTF-8, if any. Such bytes stay in `text` unchanged.
  std::string warning{};
};

// Decodes a small file in one call. The error is meant to follow the file's name:
// "is compressed with gzip: ...".
std::expected<DecodedText, std::string> DecodeText(std::string_view bytes);

// The rest of this file has the steps of DecodeText(), for files that are read in chunks.

enum class Encoding { kUtf8, kUtf16Little, kUtf16Big };

struct DetectedEncoding {
  Encoding encoding = Encoding::kUtf8;
  std::size_t bom_bytes = 0;
};

// `head` is the start of the file. The error has the same form as that of DecodeText().
std::expected<DetectedEncoding, std::string> DetectEncoding(std::string_view head);

struct Compression {
  std::size_t magic_offset;
  std::string_view magic;
  std::string_view name;                // For example "zstd".
  std::string_view decompress_command;  // Followed by a file name, it writes the content to stdout.
};

// Returns null if `head` does not have the magic bytes of a known format.
const Compression* FindCompression(std::string_view head);

// Converts UTF-16 to UTF-8. Chunks may end at any byte. Not thread-safe.
class Utf16Decoder {
 public:
  explicit Utf16Decoder(Encoding encoding) : big_endian_(encoding == Encoding::kUtf16Big) {}

  // Appends to `out`. Returns false if the input is not valid UTF-16.
  bool Decode(std::string_view bytes, std::string& out);
  // Whether the input so far ends at a character boundary.
  bool complete() const { return pending_.empty(); }

 private:
  bool big_endian_;
  std::string pending_;  // The bytes of an incomplete character.
};

inline constexpr std::string_view kInvalidUtf8Hint =
    "if it is Western European Windows text, convert it with iconv -f CP1252 -t UTF-8";
// Returns "not UTF-8 (0xFC); " followed by kInvalidUtf8Hint.
std::string DescribeInvalidUtf8(unsigned char byte);

}  // namespace quorate
