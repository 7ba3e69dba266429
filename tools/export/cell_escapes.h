// Spells keys and values so that they do not depend on what spreadsheets, editors and git alter:
// the spelling of numbers and dates, quotes, line ends, and the blanks at the end of a line.
#pragma once

#include <string>
#include <string_view>

namespace quorate::tools {

// Appends a field of the `lines` format. It has the escapes of `scan`, and more of the form \xNN.
void AppendLinesField(std::string& line, std::string_view bytes);

// The two cells of a key or a value in CSV, without their quotes.
struct CsvCells {
  std::string shown{};   // safe to open in a spreadsheet, and empty for binary data
  std::string base64{};  // empty if `shown` is exact, and will stay so
};
CsvCells MakeCsvCells(std::string_view bytes);

}  // namespace quorate::tools
