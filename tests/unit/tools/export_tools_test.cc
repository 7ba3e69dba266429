// Tests that an export imports unchanged after spreadsheets, editors and git have saved it.
#include <gtest/gtest.h>

#include <algorithm>
#include <sstream>
#include <string>
#include <vector>

#include "tests/unit/tools/import_reading.h"
#include "tools/export/record_writer.h"
#include "tools/export/spreadsheet.h"
#include "tools/import/csv_reader.h"

namespace quorate::tools::export_tools_test {
namespace {

using namespace std::string_literals;

// What a spreadsheet saves for a cell.
Pairs Retypings() {
  return {{"true", "TRUE"},
          {"Falsch", "FALSCH"},
          {"01234", "1234"},
          {"1.10", "1.1"},
          {"-0", "0"},
          {"+49", "49"},
          {"1e5", "1.00E+05"},
          {"123456789012", "1.23457E+11"},
          {"9007199254740993", "9.00719925474099E+15"},
          {"50%", "50.00%"},
          {"(5)", "-5"},
          {"\u20ac5", "\u20ac5.00"},
          {"\uff11\uff12", "12"},
          {"1/2", "01/02/27"},
          {"SEPT2", "2-Sep"},
          {"3 Okt", "03. Okt"},
          {"9:30 pm", "09:30:00 PM"},
          {"2024-03-01T08:00:00", "03/01/24 08:00"},
          {"=1+1", "2"},
          {"'quoted", "quoted"},
          {" 12", "12"}};
}

Pairs FragileRecords() {
  Pairs records = {{"empty", ""},
                   {"prompt", "Name: "},
                   {" padded ", " "},
                   {"script", "#!/bin/sh \necho ready\n"},
                   {"dos", "a\r\nb\r"},
                   {"json", R"({"a":"b, c"})"},
                   {"\"string\"", "\"text\""},
                   {"control", "a\0b\x1b"s},
                   {"base64 is 1e10", "\xd5\xed\x74"},
                   {"# quorate export: begin", ""},
                   {"# quorate export: end", ""},
                   {"count", "42"}};
  for (const auto& [cell, saved] : Retypings()) records.emplace_back(cell, cell);
  return records;
}

std::string Exported(std::string_view format, const Pairs& records) {
  std::ostringstream out;
  const auto writer = std::ranges::find(ExportFormats(), format, &ExportFormat::name)->make(out);
  for (const auto& [key, value] : records) EXPECT_TRUE(writer->Add({key, value}));
  writer->Finish();
  return out.str();
}

std::string Replaced(std::string text, std::string_view from, std::string_view to) {
  for (std::size_t at = 0; (at = text.find(from, at)) != std::string::npos; at += to.size()) {
    text.replace(at, from.size(), to);
  }
  return text;
}

std::string WithoutTrailingBlanks(std::string text) {
  while (text.contains(" \n") || text.contains("\t\n")) {
    text = Replaced(Replaced(text, " \n", "\n"), "\t\n", "\n");
  }
  return text;
}

std::string SavedCell(std::string cell, bool quote_all) {
  for (const auto& [typed, saved] : Retypings()) {
    if (cell != typed) continue;
    cell = saved;
    break;
  }
  if (cell == "1e10") cell = "1.00E+10";
  std::erase(cell, '\0');
  if (!quote_all && cell.find_first_of("\",\t\r\n") == std::string::npos) return cell;
  return '"' + Replaced(cell, "\"", "\"\"") + '"';
}

std::string SavedBySpreadsheet(const std::string& text, char separator, bool quote_all) {
  Source source{std::string_view(text)};
  CsvReader reader(source, separator, false);
  std::string saved;
  for (std::vector<std::string> row; reader.Next(row); saved.back() = '\n') {
    row.resize(4);
    for (const std::string& cell : row) saved += SavedCell(cell, quote_all) + separator;
  }
  EXPECT_EQ(reader.failure(), "");
  return saved;
}

void ExpectRecords(const std::string& text, const Pairs& records) {
  const ImportResult read = Read(text);
  EXPECT_EQ(read.failure + read.first_problem, "") << text;
  EXPECT_EQ(read.records, records) << text;
}

TEST(SavedExport, EditorsAndGitChangeNoValue) {
  const Pairs records = FragileRecords();
  for (const char* format : {"lines", "csv", "jsonl"}) {
    const std::string text = Exported(format, records);
    ExpectRecords(WithoutTrailingBlanks(text), records);
    ExpectRecords(Replaced(text, "\n", "\r\n"), records);
    ExpectRecords(Replaced(text, "\r\n", "\n"), records);
  }
  ExpectRecords(Replaced(Exported("lines", records), "\n", " \n"), records);
  EXPECT_TRUE(ValidateWholeInput(Replaced(Exported("jsonl", {}), "\n", "\r\n")));
}

TEST(SavedExport, SpreadsheetsChangeNoValue) {
  const Pairs records = FragileRecords();
  for (const bool quote_all : {false, true}) {
    ExpectRecords(SavedBySpreadsheet(Exported("csv", records), ',', quote_all), records);
    ExpectRecords(SavedBySpreadsheet(Exported("lines", records), '\t', quote_all), records);
  }
}

TEST(SavedExport, TheSimulatedSpreadsheetChangesValuesWithoutEscapes) {
  EXPECT_EQ(Read(SavedBySpreadsheet("key,value\nflag,true\n", ',', false)).records,
            (Pairs{{"flag", "TRUE"}}));
}

TEST(SavedExport, OrdinaryTextNeedsNoEscape) {
  for (const char* text : {"", "0", "42", "-7", "a/1", "e/5", "user/00001", "marketing/1", "v1.2",
                           "100ms", "North gate", "12 Main Street", "[1,2]", "may", "M\u00fcller",
                           "550e8400-e29b-41d4-a716-446655440000"}) {
    EXPECT_FALSE(MayBeRetyped(text)) << text;
  }
}

TEST(SavedExport, ACellThatASpreadsheetHasCutIsSkipped) {
  const std::string cut(32'767, 'A');
  for (const std::string& value : {std::string(40'000, 'A'), std::string(30'000, '\0')}) {
    const std::string text = Exported("csv", {{"a", value}});
    const ImportResult read = Read(Replaced(text, std::string(40'000, 'A'), cut));
    EXPECT_EQ(read.records, Pairs{});
    EXPECT_EQ(read.skipped, 1u);
  }
  EXPECT_EQ(Read(SavedBySpreadsheet(Exported("lines", {{"a", cut}}), '\t', false)).skipped, 1u);
}

TEST(SavedExport, AToolMayQuoteOnlyTheRecords) {
  const std::string text = "# quorate export: begin\n\"a\"\t\"1\"\n# quorate export: end\n";
  ExpectRecords(Replaced(text, "\"1\"", R"("\x74rue")"), {{"a", "true"}});
  ExpectRecords(Replaced(text, "\"1\"", "\"\"\t\"ttl_ms=0\""), {{"a", ""}});
  // The previous release could have written this file.
  ExpectRecords(text, {{"\"a\"", "\"1\""}});
}

TEST(EditedExport, ATitleNeverBecomesAKey) {
  const std::string saved = "# quorate export: begin\t\na\t1\n# quorate export: end\t\n";
  for (const std::string& text :
       {"Settings\t\n" + saved, Replaced(saved, "a\t1", "Settings\t\n\t\na\t1")}) {
    EXPECT_TRUE(Contains(Read(text).failure, "a title")) << text;
    EXPECT_EQ(Read(text, "lines").records, (Pairs{{"Settings", ""}, {"a", "1"}})) << text;
  }
  ExpectRecords(Replaced(saved, "1", ""), {{"a", ""}});
}

TEST(EditedExport, AChangedCellNeedsItsBase64Cleared) {
  const std::string text = Replaced(Exported("csv", {{"a", "1"}, {"b", "true"}}), "'true", "no");
  EXPECT_TRUE(Contains(Read(text).first_problem, "differs"));
  ExpectRecords(Replaced(text, "\"dHJ1ZQ==\"", ""), {{"a", "1"}, {"b", "no"}});
}

TEST(EditedExport, ANewRecordMayBeMadeFromTheFirstJsonLine) {
  const std::string text = Exported("jsonl", {{"a", "1"}, {"b", "2"}});
  const std::string first = text.substr(0, text.find('\n') + 1);
  const std::string renamed = Replaced(first, "\"a\"", "\"c\"");
  ExpectRecords(renamed + text, {{"c", "1"}, {"a", "1"}, {"b", "2"}});
  ExpectRecords(text + renamed + Replaced(first, "1", "3"),
                {{"a", "1"}, {"b", "2"}, {"c", "1"}, {"a", "3"}});
  EXPECT_TRUE(Contains(Read(renamed).failure, "truncated"));
}

TEST(EditedExport, AMarkNeverBecomesAKey) {
  const std::string saved = "# quorate export: begin\t\na\t1\n# quorate export: end\t\n";
  const std::string rest = saved.substr(saved.find('\n') + 1);
  ExpectRecords(saved, {{"a", "1"}});
  ExpectRecords(rest, {{"a", "1"}});
  EXPECT_TRUE(Contains(Read(saved.substr(0, saved.rfind('#'))).failure, "truncated"));
  for (const ImportResult& read : {Read(rest, "tsv"), Read(Replaced(rest, "\t", ","))}) {
    EXPECT_EQ(read.records, (Pairs{{"a", "1"}}));
    EXPECT_TRUE(Contains(read.failure, "--format lines")) << read.failure;
  }
}

// The previous release wrote fewer escapes, and no checksum.
TEST(OlderExport, ImportsUnchanged) {
  const Pairs records = {{"\"a\"", "\"x\"\"y\""},
                         {"# quorate export: begin", ""},
                         {"b", "Name: "},
                         {"c", "true"},
                         {"d", ""}};
  const std::string lines =
      "# quorate export: begin\n\"a\"\t\"x\"\"y\"\n# quorate export: begin\t\nb\tName: \nc\ttrue\n"
      "d\t\n# quorate export: end\n";
  const std::string csv =
      "key,value,key_base64,\"value_base64\"\n\"\"\"a\"\"\",\"\"\"x\"\"\"\"y\"\"\",,\n"
      "\"# quorate export: begin\",,,\nb,\"Name: \",,\nc,true,,\nd,,,\"\"\n";
  ExpectRecords(lines, records);
  ExpectRecords(csv, records);
  const std::string first = "{\"key\":\"a\",\"value\":\"1\" \t}\n";
  const std::string whole = first + "{\"key\":\"b\",\"value\":\"2\"\t }\n";
  ExpectRecords(whole, {{"a", "1"}, {"b", "2"}});
  EXPECT_TRUE(Contains(Read(first + whole).failure, "truncated"));
}

}  // namespace
}  // namespace quorate::tools::export_tools_test
