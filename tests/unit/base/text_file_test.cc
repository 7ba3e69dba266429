// Decoding of text files, and detection of files that are not text.
#include "src/flags/text_file.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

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
    EXPECT_EQ(Decoded(Utf16(wide, big)), right) << "without a mark";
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
  const std::string binary = "k\t\0\n"s;
  EXPECT_EQ(Decoded(binary), binary) << "one zero does not make it UTF-16";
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

}  // namespace
}  // namespace quorate::text_file_test
