// Reads the marks of an export in the `lines` format. Their text is known, so they also show what
// the tool that saved the file has done to every line.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "tools/import/source.h"

namespace quorate::tools {

struct LinesMark {
  bool begins = false;
  bool in_table = false;  // a spreadsheet has quoted it, or added empty cells
  std::size_t added_spaces = 0;
};

inline bool IsBlankLine(std::string_view line) {
  return line.find_first_not_of(" \t") == std::string_view::npos;
}

// Returns the line of a mark as Source::ReadLine() does.
inline std::string_view MarkLine(std::string_view mark) {
  return mark.substr(0, mark.size() - 1);
}

std::optional<LinesMark> ParseLinesMark(std::string_view line);
// Returns the first mark, if the input is such an export.
std::optional<LinesMark> FindLinesMark(const Source::Head& head);
// Whether a tool has quoted the cells of all records, even if it has left the marks alone.
bool HasAddedQuotes(const Source::Head& head);
// Returns the line number of a title that was added to the export with `mark`.
std::optional<std::uint64_t> FindTitleOfExport(const Source::Head& head, const LinesMark& mark);
// Removes the spaces, quotes and empty cells that were added to a line of an export.
void RestoreExportedLine(std::size_t added_spaces, bool in_table, std::string& line);

}  // namespace quorate::tools
