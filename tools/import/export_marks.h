// The marks at the beginning and the end of an export, which show whether it was cut short.
//
// In JSON and CSV they are spellings that mean nothing to a parser. Other programs therefore see
// only the records, and a program that rewrites the file drops both marks.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

namespace quorate::tools {

// The `lines` format has a line for each mark. Unlike a record, it has no tab.
inline constexpr std::string_view kLinesBegin = "# quorate export: begin\n";
inline constexpr std::string_view kLinesEnd = "# quorate export: end\n";
// Follows the value of a key that expires.
inline constexpr std::string_view kLinesTtl = "\tttl_ms=";

// JSON lines have blanks before the closing brace of the first and of the last record.
inline constexpr std::string_view kJsonBegin = " \t}";
inline constexpr std::string_view kJsonEnd = "\t }";
inline constexpr std::string_view kJsonBeginAndEnd = " \t }";
inline constexpr std::string_view kJsonWithoutRecords = " \t \n";

// CSV has quotes around the last cell of the header and of the last row.
inline constexpr std::string_view kCsvBegin = "key,value,key_base64,\"value_base64\"\n";
inline constexpr std::string_view kCsvWithoutRecords = "key,value,key_base64,value_base64\n";

// The header settles the format and the encoding.
inline bool IsCsvExport(std::string_view text) {
  return text.starts_with("key,value,key_base64,");
}

// Whether `text` is the first line of an export, or a start of it.
inline bool StartsFirstLineOfExport(std::string_view text) {
  return std::ranges::any_of(
      std::array{kLinesBegin, kJsonWithoutRecords, kCsvBegin, kCsvWithoutRecords},
      [&](std::string_view line) { return line.starts_with(text); });
}

// Counts the marks regardless of their order, because exports may be concatenated and sorted.
class ExportMarks {
 public:
  void Begin() { ++begun_; }
  void End() { ++ended_; }
  bool found() const { return begun_ > 0; }
  // Whether an export has begun and has not ended.
  bool open() const { return begun_ > ended_; }

 private:
  std::uint64_t begun_ = 0;
  std::uint64_t ended_ = 0;
};

}  // namespace quorate::tools
