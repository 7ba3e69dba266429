// The marks at the beginning and the end of an export, which show whether it was cut short.
//
// In JSON and CSV they are spellings that mean nothing to a parser. Other programs therefore see
// only the records, and a program that rewrites the file drops both marks.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "client/common/fnv.h"

namespace quorate::tools {

// The `lines` format has a line for each mark, which lines_marks.h reads.
inline constexpr std::string_view kLinesMarkStart = "# quorate export:";
inline constexpr std::string_view kLinesBegin = "# quorate export: begin\n";
inline constexpr std::string_view kLinesEnd = "# quorate export: end\n";
// Follows the value of a key that expires.
inline constexpr std::string_view kLinesTtl = "\tttl_ms=";
// Follows the TTL of a key that had a lease.
inline constexpr std::string_view kLinesLease = "\tlease=";

// JSON lines have blanks before the closing brace of the first and of the last record.
inline constexpr std::string_view kJsonBegin = " \t}";
inline constexpr std::string_view kJsonEnd = "\t }";
inline constexpr std::string_view kJsonBeginAndEnd = " \t }";
inline constexpr std::string_view kJsonWithoutRecords = " \t \n";
inline constexpr std::size_t kJsonChecksumBits = 12;
inline constexpr std::size_t kJsonBeginMarkBytes = kJsonChecksumBits + kJsonBegin.size();

// Further blanks before kJsonBegin spell a checksum of the record. It tells the beginning of
// another export from a new record that was made from a copy of the first line.
inline std::string JsonBeginMark(std::string_view key_text, std::string_view value_text) {
  const std::uint64_t hash = Fnv1a64(value_text, Fnv1a64(key_text));
  std::string mark;
  for (std::size_t bit = 0; bit < kJsonChecksumBits; ++bit) {
    mark += ((hash >> bit) & 1) != 0 ? '\t' : ' ';
  }
  return mark.append(kJsonBegin);
}

// CSV has quotes around the last cell of the header, and around both base64 cells of the last row.
// One of those two suffices, because an edit may clear the other.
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
  // Any number of such marks may be copies from one export.
  void BeginWithEditedRecord() { edited_ = true; }
  void End() { ++ended_; }
  bool found() const { return begun_ > 0 || edited_; }
  // Whether an export has begun and has not ended.
  bool open() const { return begun_ > ended_ || (edited_ && ended_ == 0); }

 private:
  std::uint64_t begun_ = 0;
  std::uint64_t ended_ = 0;
  bool edited_ = false;
};

}  // namespace quorate::tools
