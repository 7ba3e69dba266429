// Decoding of text files, and detection of files that are not text.
#include "src/flags/text_file.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::text_file_test {
namespace {

using namespace std::string_literals;

std::string Utf16(std::u16string_view text, bool big) {
  std::string bytes;
  for (const char16_t unit : text) {
    const char low = static_cast<char>(unit & 0xff);
    const char high = static_cast<char>(unit >> 8);
    bytes += big ? high : low;
    bytes += big ? low : high;
  }
  return bytes;
}

std::string Decoded(const std::string& bytes) {
  const auto plain = DecodeText(bytes);
  EXPECT_TRUE(plain) << plain.error();
  if (!plain) return {};
  EXPECT_EQ(plain->warning, "");
  return plain->text;
}

TEST(DecodeText, MarksEncodingsAndLineEndsLeaveNoTrace) {
  const std::string right = "user/1\tAnna M\u00fcller \U0001f600\n";
  const std::u16string wide = u"user/1\tAnna M\u00fcller \U0001f600\r\n";
  EXPECT_EQ(Decoded(right), right);
  EXPECT_EQ(Decoded("\xef\xbb\xbf" + right), right);
  for (const bool big : {false, true}) {
    EXPECT_EQ(Decoded((big ? "\xfe\xff" : "\xff\xfe") + Utf16(wide, big)), right);
  }
  EXPECT_EQ(Decoded("a\r\nb\nc\rd\r\r\n"), "a\nb\nc\rd\r\n");
  EXPECT_EQ(Decoded("a\rb\r"), "a\nb\n");
  EXPECT_EQ(Decoded(""), "");
}

TEST(DecodeText, BytesThatAreNoUtf8StayAndAreNamed) {
  const auto plain = DecodeText("a\nM\xfcller\n");
  ASSERT_TRUE(plain);
  EXPECT_EQ(plain->text, "a\nM\xfcller\n");
  EXPECT_NE(plain->warning.find("line 2: not UTF-8 (0xFC)"), std::string::npos) << plain->warning;
}

TEST(DecodeText, RejectsAZeroByteAnywhere) {
  const std::vector<std::pair<std::string, int>> lines_by_file = {
      {Utf16(u"id = 1\n", false), 1},
      {Utf16(u"id = 1\n", true), 1},
      {"\xff\xfe" + Utf16(u"a\nb\0"s, false), 2},
      {std::string(100'000, '\n') + '\0', 100'001}};
  for (const auto& [bytes, line] : lines_by_file) {
    const auto decoded = DecodeText(bytes);
    ASSERT_FALSE(decoded) << line;
    EXPECT_TRUE(decoded.error().starts_with("has a zero byte on line " + std::to_string(line) +
                                            ": if it is UTF-16, convert it with iconv"))
        << decoded.error();
  }
}

TEST(DecodeText, WhatIsNoTextIsNamedWithWhatHelps) {
  const auto complaint = [](const std::string& bytes) {
    const auto plain = DecodeText(bytes);
    return plain ? "none" : plain.error();
  };
  EXPECT_NE(complaint("\x1f\x8b\x08\0"s).find("gzip -dc"), std::string::npos);
  EXPECT_NE(complaint("\x28\xb5\x2f\xfd$"s).find("zstd -dc"), std::string::npos);
  EXPECT_NE(complaint("\xfd"
                      "7zXZ\0\0"s)
                .find("xz -dc"),
            std::string::npos);
  EXPECT_NE(complaint("BZh91AY&SY").find("bzip2 -dc"), std::string::npos);
  EXPECT_NE(complaint("PK\x03\x04").find("unzip -p"), std::string::npos);
  EXPECT_NE(complaint("\xff\xfe\0\0a\0\0\0"s).find("UTF-32"), std::string::npos);
  EXPECT_NE(complaint("\xff\xfe"
                      "a")
                .find("corrupt"),
            std::string::npos);
  EXPECT_NE(complaint("\xff\xfe\x00\xd8"s).find("corrupt"), std::string::npos) << "half a pair";
}

TEST(Utf16Decoder, TakesPiecesOfAnyLength) {
  const std::string bytes = Utf16(u"a\U0001f600b", false);
  for (std::size_t cut = 0; cut <= bytes.size(); ++cut) {
    Utf16Decoder decoder(Encoding::kUtf16Little);
    std::string out;
    EXPECT_TRUE(decoder.Decode(bytes.substr(0, cut), out));
    EXPECT_TRUE(decoder.Decode(bytes.substr(cut), out));
    EXPECT_TRUE(decoder.complete());
    EXPECT_EQ(out, "a\U0001f600b");
  }
}

TEST(Utf16Decoder, RejectsLoneSurrogates) {
  for (const std::u16string& units : {std::u16string{0xd83d, u'a'}, std::u16string{0xde00}}) {
    std::string out;
    EXPECT_FALSE(Utf16Decoder(Encoding::kUtf16Big).Decode(Utf16(units, true), out));
  }
}

}  // namespace
}  // namespace quorate::text_file_test
