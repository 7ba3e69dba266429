#include "tools/import/lines_marks.h"

#include <algorithm>

#include "client/common/parse.h"
#include "src/format/escape.h"
#include "tools/import/export_marks.h"
#include "tools/import/text.h"

namespace quorate::tools {
namespace {

bool IsQuotedCell(std::string_view cell) {
  return cell.size() > 1 && cell.starts_with('"') && cell.ends_with('"');
}

void AppendUnquotedCell(std::string& out, std::string_view cell) {
  if (!IsQuotedCell(cell)) {
    out += cell;
    return;
  }
  cell = cell.substr(1, cell.size() - 2);
  for (std::size_t at = 0; at < cell.size(); at += cell.substr(at, 2) == "\"\"" ? 2 : 1) {
    out += cell[at];
  }
}

// No cell has a tab, because the export escapes it.
std::string WithoutCellQuotes(std::string_view line) {
  std::string out;
  for (std::size_t tab = line.find('\t'); tab != std::string_view::npos; tab = line.find('\t')) {
    AppendUnquotedCell(out, line.substr(0, tab));
    out += '\t';
    line.remove_prefix(tab + 1);
  }
  AppendUnquotedCell(out, line);
  return out;
}

bool IsSpelledAsByScan(std::string_view field) {
  return Escape(Unescape(field)) == field;
}

}  // namespace

std::optional<LinesMark> ParseLinesMark(std::string_view line) {
  const std::size_t tab = line.find('\t');
  std::string_view cell = Trimmed(line.substr(0, tab));
  const bool quoted = IsQuotedCell(cell);
  if (quoted) cell = cell.substr(1, cell.size() - 2);
  if (cell != MarkLine(kLinesBegin) && cell != MarkLine(kLinesEnd)) return std::nullopt;
  if (line.find_first_not_of(" \t\"", tab) != std::string_view::npos) return std::nullopt;
  return LinesMark{.begins = cell == MarkLine(kLinesBegin),
                   .in_table = quoted || tab != std::string_view::npos,
                   .added_spaces = line.size() - (line.find_last_not_of(' ') + 1)};
}

// After `sort` or `tail`, the first line is not a mark. But a value in another format may hold one.
std::optional<LinesMark> FindLinesMark(const Source::Head& head) {
  Source source(head.text);
  for (std::string line; source.ReadLine(line);) {
    if (const std::optional<LinesMark> mark = ParseLinesMark(line)) return mark;
    if (!IsBlankLine(line) && (!line.contains('\t') || AsciiLowerCase(line) == "key\tvalue")) break;
  }
  return std::nullopt;
}

// In an older export, such quotes were data. It had two fields that were spelled as by `scan`.
bool HasAddedQuotes(const Source::Head& head) {
  Source source(head.text);
  bool added = false;
  for (std::string line; source.ReadLine(line) && (head.complete || source.Peek() >= 0);) {
    const std::size_t tab = line.find('\t');
    if (tab == std::string::npos || IsBlankLine(line)) continue;
    const std::string_view key = std::string_view(line).substr(0, tab);
    const std::string_view value = std::string_view(line).substr(tab + 1);
    if (!IsQuotedCell(key) || !IsQuotedCell(value)) return false;
    added = added || !IsSpelledAsByScan(key) || !IsSpelledAsByScan(value);
  }
  return added;
}

// A title reads as a key with an empty value. Unlike one, it precedes a blank line or a mark that a
// spreadsheet has saved.
std::optional<std::uint64_t> FindTitleOfExport(const Source::Head& head, const LinesMark& mark) {
  Source source(head.text);
  bool above_mark = mark.begins && mark.in_table;
  std::string line;
  std::uint64_t number = 1;
  for (; source.ReadLine(line) && (IsBlankLine(line) || ParseLinesMark(line)); ++number) {
    above_mark = above_mark && IsBlankLine(line);
  }
  const std::size_t tab = line.find('\t');
  if (tab == std::string::npos || !IsBlankLine(line.substr(tab))) return std::nullopt;
  if (above_mark || (source.ReadLine(line) && IsBlankLine(line))) return number;
  return std::nullopt;
}

void RestoreExportedLine(std::size_t added_spaces, bool in_table, std::string& line) {
  for (std::size_t i = 0; i < added_spaces && line.ends_with(' '); ++i) line.pop_back();
  if (in_table) line = WithoutCellQuotes(line);
  if (!line.ends_with('\t')) return;
  // The first tab precedes the value, which may be empty.
  line.resize(std::max(line.find_last_not_of('\t') + 1, line.find('\t') + 1));
}

}  // namespace quorate::tools
