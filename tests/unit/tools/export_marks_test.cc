// Tests that a truncated export fails, and that an edited or concatenated one does not.
#include <gtest/gtest.h>

#include <algorithm>
#include <sstream>
#include <string>
#include <vector>

#include "tests/unit/tools/import_reading.h"
#include "tools/export/record_writer.h"

namespace quorate::tools::export_marks_test {
namespace {

std::string WithoutFinalNewline(std::string text) {
  if (text.ends_with('\n')) text.pop_back();
  return text;
}

class ExportMarksTest : public ::testing::TestWithParam<std::string> {
 protected:
  static std::string Exported(const Pairs& records) {
    const std::string_view name = GetParam();
    std::ostringstream out;
    const auto writer = std::ranges::find(ExportFormats(), name, &ExportFormat::name)->make(out);
    for (const auto& [key, value] : records) EXPECT_TRUE(writer->Add({key, value}));
    writer->Finish();
    return out.str();
  }

  static void ExpectRecords(const std::string& text, const Pairs& records) {
    EXPECT_TRUE(ValidateWholeInput(text)) << text;
    for (const ImportResult& read : {Read(text, GetParam()), Read(text)}) {
      EXPECT_EQ(read.failure + read.first_problem + read.doubt, "") << text;
      EXPECT_EQ(read.records, records) << text;
    }
  }

  static void ExpectFailure(const std::string& text, const Pairs& whole) {
    if (!ValidateWholeInput(text)) return;
    for (const ImportResult& read : {Read(text, GetParam()), Read(text)}) {
      EXPECT_NE(read.failure + read.first_problem, "") << text;
      // The members of a broken first object may precede the error, which keeps them unwritten.
      if (!read.failure.empty() && text.find('\n') > text.find('{') && GetParam() == "jsonl")
        continue;
      for (const auto& record : read.records)
        EXPECT_EQ(std::ranges::count(whole, record), 1) << text;
    }
  }

  const Pairs records_ = {{"a", "1250000"}, {"b", "two\n\"lines\""}, {"c", "\xff\xfe"}};
};

TEST_P(ExportMarksTest, ACutAtAnyByteBeforeTheFinalNewlineFails) {
  const Pairs like_a_mark = {{"# quorate export: end", "1"}, {"a", "2"}};
  for (const Pairs& records : {Pairs{}, Pairs{records_[0]}, records_, like_a_mark}) {
    const std::string whole = Exported(records);
    if (!records.empty()) ExpectRecords(whole, records);
    for (std::size_t size = 0; size < WithoutFinalNewline(whole).size(); ++size)
      ExpectFailure(whole.substr(0, size), records);
  }
}

TEST_P(ExportMarksTest, AnEditorMayRemoveTheFinalNewline) {
  ExpectRecords(WithoutFinalNewline(Exported(records_)), records_);
}

TEST_P(ExportMarksTest, AnotherExportDoesNotHideACut) {
  const std::string whole = Exported(records_);
  ExpectRecords(Exported({records_[0]}) + Exported({}) + Exported({records_[1], records_[2]}),
                records_);
  for (std::size_t size = 1; size < WithoutFinalNewline(whole).size(); ++size) {
    ExpectFailure(whole + whole.substr(0, size), records_);
    if (size > whole.find('\n')) ExpectFailure(whole.substr(0, size) + whole, records_);
  }
}

TEST_P(ExportMarksTest, DataMayLookLikeMarks) {
  const std::string begin = "# quorate export: begin";
  const Pairs records = {
      {begin, ""}, {"a", begin}, {"b", Exported(records_)}, {"c", "1\tttl_ms=5"}};
  ExpectRecords(Exported(records), records);
}

TEST_P(ExportMarksTest, AnExportMayBeEdited) {
  std::string text = Exported({{"a", "1"}, {"b", "2"}, {"c", "3"}});
  const std::size_t at = text.rfind('\n', text.find(GetParam() == "consul" ? "Mg==" : "2"));
  text.erase(at, text.find('\n', at + 1) - at);
  for (std::size_t end = 0; (end = text.find('\n', end)) != std::string::npos; end += 2)
    text.insert(end, "\r");
  ExpectRecords(text, {{"a", "1"}, {"c", "3"}});
}

INSTANTIATE_TEST_SUITE_P(Formats, ExportMarksTest,
                         ::testing::Values("lines", "jsonl", "csv", "consul"));

TEST(ExportMarksOfLines, TheirOrderDoesNotMatter) {
  for (const char* text : {"# quorate export: end\na\t1\n# quorate export: begin\n",
                           "a\t1\n# quorate export: end\n"}) {
    const ImportResult read = Read(text);
    EXPECT_EQ(read.failure + read.first_problem, "") << text;
    EXPECT_EQ(read.records, (Pairs{{"a", "1"}})) << text;
  }
}

}  // namespace
}  // namespace quorate::tools::export_marks_test
