// Tests that every export imports byte for byte, whether its format is named or detected.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <map>
#include <random>
#include <sstream>
#include <string>

#include "tests/unit/tools/import_reading.h"
#include "tools/export/record_writer.h"

namespace quorate::tools::export_round_trip_test {
namespace {

using Contents = std::map<std::string, std::string>;

// These resemble headers, quoting, base64 and other kinds of files.
constexpr auto kFragments = std::to_array<std::string_view>({"key",        "value",
                                                             "Key",        "Value",
                                                             "name",       " ",
                                                             "\"",         "\"a\"",
                                                             "\t",         "\n",
                                                             "\r",         "\\",
                                                             "\\x41",      "#",
                                                             ",",          ";",
                                                             "=",          ": ",
                                                             "'",          "{",
                                                             "[",          "]",
                                                             "{}",         "1",
                                                             "sep=",       "\nkey\tvalue\n",
                                                             "Package: a", "<html",
                                                             "REDIS00",    "BZh91AY&SY",
                                                             "YWJj",       "\xa6\xba\x1d",
                                                             "\ufeff",     "\u00e9"});

std::string RandomBytes(std::mt19937_64& random, std::size_t fragments) {
  std::string bytes;
  for (std::size_t i = 0; i < fragments; ++i) {
    if (random() % 8 == 0) {
      bytes += static_cast<char>(random());
    } else {
      bytes += kFragments.at(random() % kFragments.size());
    }
  }
  return bytes;
}

class ExportRoundTrip : public ::testing::TestWithParam<std::string> {
 protected:
  static void Check(const Contents& contents) {
    const std::string_view name = GetParam();
    std::ostringstream out;
    const auto writer = std::ranges::find(ExportFormats(), name, &ExportFormat::name)->make(out);
    Pairs expected;
    for (const auto& [key, value] : contents) {
      if (writer->Add({key, value}) || name != "consul") expected.emplace_back(key, value);
    }
    writer->Finish();
    const std::string text = out.str();
    SCOPED_TRACE(text.substr(0, 200));
    EXPECT_FALSE(DescribeUnsupportedFormat(text));
    for (const ImportResult& read : {Read(text, name), Read(text)}) {
      EXPECT_EQ(read.failure + read.first_problem, "");
      EXPECT_TRUE(read.records == expected);
    }
  }
};

TEST_P(ExportRoundTrip, RandomRecords) {
  for (unsigned seed = 0; seed < 500; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    Contents contents;
    while (contents.size() <= seed % 4) {
      const std::string key = RandomBytes(random, 1 + random() % 2);
      contents[key] = RandomBytes(random, random() % 3);
    }
    Check(contents);
  }
}

TEST_P(ExportRoundTrip, RecordsThatResembleOtherFiles) {
  Check({{"key", "value"}, {"motd", "one\ntwo"}});
  Check({{"A title", ""}, {"key", "value"}});
  Check({{"key", "\"x"}, {"y\"", "value"}});
  Check({{"name", "Value"}});
  Check({{" ", ""}, {"  ", " "}});
  Check({{"YWJj", "YWJj"}});
  Check({{"a", "\xa6\xba\x1d"}});
  std::string utf16;
  for (int i = 0; i < 100; ++i) utf16.append({'a', '\0'});
  Check({{"a", utf16}});
}

TEST_P(ExportRoundTrip, LargeFirstRecord) {
  constexpr std::size_t kBytes = RecordSink::kMaxValueBytes - 16;
  for (const char byte : {'\1', '\xff', '"'})
    Check({{"[", std::string(kBytes, byte)}, {"b", "\""}});
}

INSTANTIATE_TEST_SUITE_P(Formats, ExportRoundTrip,
                         ::testing::Values("lines", "jsonl", "csv", "consul"));

}  // namespace
}  // namespace quorate::tools::export_round_trip_test
