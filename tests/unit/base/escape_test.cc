// Escaping works on many bytes at a time, and must not depend on where in the text a byte is.
#include "src/format/escape.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <random>
#include <string>
#include <vector>

#include "client/common/hex.h"
#include "client/common/unicode_escape.h"
#include "client/common/utf8.h"
#include "src/format/base64.h"
#include "src/format/line.h"

namespace quorate::escape_test {
namespace {

// Every single byte, and characters that are visible, invisible and truncated.
std::vector<std::string> Characters() {
  std::vector<std::string> all = {"\u00e9", "\u20ac",   "\U0001f600",  "\u00a0",
                                  "\u200b", "\xe2\x82", "\xed\xa0\x80"};
  for (int byte = 0; byte < 256; ++byte) all.emplace_back(1, static_cast<char>(byte));
  return all;
}

TEST(Escape, TreatsACharacterAlikeAtEveryOffset) {
  for (const std::string& character : Characters()) {
    for (std::size_t offset = 0; offset < 34; ++offset) {
      const auto embed = [&](const std::string& middle) {
        return std::string(offset, '~').append(middle).append(33 - offset, ' ');
      };
      ASSERT_EQ(Escape(embed(character)), embed(Escape(character))) << offset;
      const bool valid = FindInvalidUtf8(character) == std::string::npos;
      ASSERT_EQ(FindInvalidUtf8(embed(character)), valid ? std::string::npos : offset);
    }
  }
}

TEST(Escape, WritesNamesAndHexDigits) {
  EXPECT_EQ(Escape(std::string("\0\t\n\r\\\"\x1f ~\x7f\x80\xff", 12)),
            R"(\x00\t\n\r\\"\x1f ~\x7f\x80\xff)");
}

TEST(Escape, LongBinaryDataIsReversible) {
  std::mt19937 random(1);
  std::string bytes;
  while (bytes.size() < 1500) {
    bytes += static_cast<char>(random());
    if (bytes.size() % 7 != 0) continue;
    ASSERT_EQ(Unescape(Escape(bytes)), bytes);
    ASSERT_EQ(DecodeBase64(EncodeBase64(bytes)), bytes);
  }
}

TEST(JsonLine, WritesStringsAsTheLibraryDoes) {
  for (const std::string& character : Characters()) {
    for (const std::size_t offset : {0U, 3U, 7U, 8U, 600U}) {
      const std::string text = '"' + std::string(offset, 'x') + character + "and more text";
      const Json tree = {{"text", text}, {"number", 7}};
      JsonLine line("{}\n");
      line["text"] = text;
      line["number"] = 7;
      ASSERT_EQ(std::move(line).Finish(),
                "{}\n" + tree.dump(-1, ' ', false, Json::error_handler_t::replace) + '\n');
    }
  }
}

TEST(Utf8, RejectsOverlongFormsSurrogatesAndLargeCodePoints) {
  for (const std::string bytes : {"\xc1\xbf", "\xe0\x9f\xbf", "\xf0\x8f\xbf\xbf", "\xed\xbf\xbf",
                                  "\xf4\x90\x80\x80", "\xf0\x9f\x98", "\x80"}) {
    EXPECT_EQ(FindInvalidUtf8("\ud7ff\U0010ffff" + bytes), 7U) << Escape(bytes);
  }
}

TEST(UnicodeEscape, TakesOneCharacterOrNothing) {
  std::string_view text = R"(\u00E9\ud83d\ude00\u0041!)";
  std::string out;
  for (const std::string_view expected : {"\u00e9", "\u00e9\U0001f600", "\u00e9\U0001f600A"}) {
    ASSERT_TRUE(TakeUnicodeEscape(text, out));
    EXPECT_EQ(out, expected);
  }
  EXPECT_EQ(text, "!");
  for (const std::string_view invalid :
       {R"(\u12)", R"(\u-123)", R"(\ud83d)", R"(\ud83d\u0041)", R"(\ude00\ud83d)"}) {
    text = invalid;
    EXPECT_FALSE(TakeUnicodeEscape(text, out)) << invalid;
    EXPECT_EQ(text, invalid);
  }
}

TEST(Hex, HasAFixedWidth) {
  EXPECT_EQ(FormatHex(0xa, 2), "0a");
  EXPECT_EQ(FormatHex(~std::uint64_t{0}, 16), "ffffffffffffffff");
  EXPECT_EQ(PercentEscape(0xa), "%0A");
  EXPECT_EQ(ParseHexPrefix<std::uint8_t>("fF0"), 255);
  for (const std::string_view invalid : {"", "f", "fg", "-1", "+1", " 1", "0x"}) {
    EXPECT_FALSE(ParseHexPrefix<std::uint8_t>(invalid)) << invalid;
  }
}

}  // namespace
}  // namespace quorate::escape_test
