// Tests what the formats of `quorate export` write, and what they reject.
#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <sstream>
#include <string>

#include "tests/unit/tools/import_reading.h"
#include "tools/export/consul_limits.h"
#include "tools/export/record_writer.h"
#include "tools/export/spreadsheet.h"

namespace quorate::tools::export_test {
namespace {

std::string Exported(std::string_view format, const std::vector<Item>& items) {
  std::ostringstream out;
  const auto writer = std::ranges::find(ExportFormats(), format, &ExportFormat::name)->make(out);
  for (const Item& item : items) EXPECT_TRUE(writer->Add(item));
  writer->Finish();
  return out.str();
}

TEST(Export, FormulasBecomeText) {
  for (const auto& [text, shown] : Pairs{{"=1", "'=1"},
                                         {"+1", "'+1"},
                                         {"-2+3", "'-2+3"},
                                         {"@a", "'@a"},
                                         {"  =1", "'  =1"},
                                         {"\tx", "'\tx"},
                                         {"\r=1", "'\r'=1"},
                                         {"a;=1", "a;'=1"},
                                         {"a; \"@b", "a;' \"@b"},
                                         {"a\n-b", "a\n'-b"},
                                         {"\uff1d1", "'\uff1d1"},
                                         {"a=b-c", "a=b-c"},
                                         {"'=1", "'=1"}}) {
    EXPECT_EQ(EscapeFormulas(text), shown);
  }
  EXPECT_EQ(Exported("csv", {{"n", "-7"}, {"f", "=1"}, {"b", "\xf8"}}),
            "key,value,key_base64,\"value_base64\"\nn,-7,,\nf,'=1,,PTE=\nb,,\"\",\"'+A==\"\n");
}

TEST(Export, CsvImportsByteForByte) {
  std::mt19937_64 random(3);
  const auto bytes = [&](std::size_t size) {
    constexpr std::string_view kBytes = "=+-@'\";,\t\r\n  1a\xf8";
    std::string text(size, '\0');
    for (char& byte : text) byte = kBytes[random() % kBytes.size()];
    return text;
  };
  std::vector<Item> items = {{" ", ""}};
  for (int i = 0; i < 2000; ++i) items.push_back({bytes(1 + random() % 4), bytes(random() % 5)});
  Pairs expected;
  for (const Item& item : items) expected.emplace_back(item.key, item.value);
  EXPECT_EQ(Read(Exported("csv", items)).records, expected);
}

TEST(Export, ApostrophesInOtherCsvFilesAreData) {
  const std::string header = "key,value,key_base64,value_base64\n";
  EXPECT_EQ(Read(header + "a,'=1,,\nb,=2,,\n").records, (Pairs{{"a", "'=1"}, {"b", "=2"}}));
  EXPECT_EQ(Read("key,value\n'a,'=1\n").records, (Pairs{{"'a", "'=1"}}));
  EXPECT_EQ(Read(header + "f,=1,,PTE=\n").records, (Pairs{{"f", "=1"}}));
  EXPECT_EQ(Read("Key,Value,Value Base64\nf,,PTE=\n").records, (Pairs{{"f", "=1"}}));
  EXPECT_TRUE(Contains(Read(header + "f,edited,,PTE=\n").first_problem, "differs"));
}

TEST(Export, ATtlAboutToEndIsNotExportedAsNoExpiry) {
  const Item item{.key = "k", .ttl = std::chrono::milliseconds(0)};
  for (const char* format : {"lines", "jsonl"})
    EXPECT_EQ(Read(Exported(format, {item})).ttls.at(0), 1);
}

TEST(Export, ALeasedKeyIsImportedAsOne) {
  const std::chrono::milliseconds ttl(5000);
  const std::vector<Item> items = {{.key = "a", .ttl = ttl, .lease = 7}, {.key = "b", .ttl = ttl}};
  for (const char* format : {"lines", "jsonl"}) {
    const ImportResult read = Read(Exported(format, items));
    EXPECT_EQ(read.records, (Pairs{{"a", ""}, {"b", ""}})) << format;
    EXPECT_EQ(read.ttls, (std::vector<std::int64_t>{5000, 5000})) << format;
    EXPECT_EQ(read.leased, std::vector<std::string>{"a"}) << format;
  }
}

TEST(Export, KeysThatConsulRejects) {
  for (const char* key : {"/a", "a//b", "a//", "./a", "a/../b", "a/.", "..", "a\n", "a\x7f",
                          "a\u00a0", "a\u200b", "\ue000", "\xff"}) {
    EXPECT_FALSE(ValidateForConsul(key, "")) << key;
  }
  for (const char* key : {"a/", " a b", "a?b#c%41", ".a/..b", "e\u0301", "\U0001f600"}) {
    EXPECT_TRUE(ValidateForConsul(key, "")) << key;
  }
  EXPECT_TRUE(ValidateForConsul("a", std::string(512 << 10, 'x')));
  EXPECT_FALSE(ValidateForConsul("a", std::string((512 << 10) + 1, 'x')));
}

}  // namespace
}  // namespace quorate::tools::export_test
