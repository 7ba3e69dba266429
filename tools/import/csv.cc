// Reads CSV and TSV: two columns, or any number with a header that names "key" and "value".
#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "src/format/base64.h"
#include "src/format/escape.h"
#include "tools/import/csv_reader.h"
#include "tools/import/extra_fields.h"
#include "tools/import/format.h"
#include "tools/import/lines_marks.h"
#include "tools/import/text.h"

namespace quorate::tools {
namespace {

using Row = std::vector<std::string>;

constexpr std::size_t kNoColumn = std::string::npos;
constexpr std::string_view kSeparators = ",;\t|";
constexpr std::size_t kMaxPreambleRows = 20;

struct Layout {
  char separator = ',';
  bool padded = false;  // a space follows each separator
  // The rows before the first record, including the header.
  std::size_t preamble_rows = 0;
  bool header = false;
  std::size_t columns = 2;
  std::size_t key = 0;
  std::size_t value = 1;
  // The columns that `quorate export` writes for binary data, and for text that a tool may alter.
  std::size_t key_base64 = kNoColumn;
  std::size_t value_base64 = kNoColumn;
  std::vector<std::pair<std::size_t, std::string>> others{};  // the remaining columns, with names
};

std::string ColumnName(const std::string& cell) {
  std::string name = AsciiLowerCase(cell);
  std::erase_if(name, [](char letter) { return letter == ' ' || letter == '"'; });
  return name;
}

std::size_t WidthOf(const Row& row) {
  std::size_t width = row.size();
  while (width > 0 && row[width - 1].empty()) --width;
  return width;
}

bool IsEmptyRow(const Row& row) {
  return std::all_of(row.begin(), row.end(), [](const std::string& cell) {
    return cell.find_first_not_of(' ') == std::string::npos;
  });
}

std::string NameOf(char separator) {
  return separator == '\t' ? "tabs" : "'" + std::string(1, separator) + "'";
}

std::vector<Row> CompleteRowsOf(const Source::Head& head, char separator, bool padded) {
  Source source(head.text);
  CsvReader reader(source, separator, padded);
  std::vector<Row> rows;
  for (Row row; reader.Next(row);) rows.push_back(row);
  if (!head.complete && rows.size() > 1) rows.pop_back();
  return rows;
}

// Whether the row is a title or a comment before the table.
bool IsTitle(const Row& row) {
  return WidthOf(row) < 2 || row[0].starts_with('#');
}

bool IsPadded(const Row& row) {
  return row.size() > 1 && row[1].starts_with(' ');
}

void AddOtherColumns(const Row& header, Layout& layout) {
  const std::array read = {layout.key, layout.value, layout.key_base64, layout.value_base64};
  for (std::size_t column = 0; column < header.size(); ++column) {
    if (std::ranges::find(read, column) != read.end()) continue;
    std::string name(Trimmed(header[column]));
    std::erase(name, '"');
    if (name.empty()) name = "column " + std::to_string(column + 1);
    layout.others.emplace_back(column, std::move(name));
  }
}

std::optional<Layout> FindHeader(const std::vector<Row>& rows, char separator) {
  for (std::size_t i = 0; i < std::min(rows.size(), kMaxPreambleRows); ++i) {
    Row names;
    std::transform(rows[i].begin(), rows[i].end(), std::back_inserter(names), ColumnName);
    const auto column = [&](std::string_view name) {
      const auto found = std::find(names.begin(), names.end(), name);
      return found == names.end() ? kNoColumn : static_cast<std::size_t>(found - names.begin());
    };
    Layout layout = {.separator = separator,
                     .padded = IsPadded(rows[i]),
                     .preamble_rows = i + 1,
                     .header = true,
                     .columns = rows[i].size(),
                     .key = column("key"),
                     .value = column("value"),
                     .key_base64 = std::min(column("key_base64"), column("keybase64")),
                     .value_base64 = std::min(column("value_base64"), column("valuebase64"))};
    if (layout.key != kNoColumn && layout.value != kNoColumn) {
      AddOtherColumns(rows[i], layout);
      return layout;
    }
    if (!IsTitle(rows[i])) break;
  }
  return std::nullopt;
}

// A row with only one of the two names is probably a header in another language, not a record.
bool HasAnyColumnName(const Row& row) {
  return std::any_of(row.begin(), row.end(), [](const std::string& cell) {
    return ColumnName(cell) == "key" || ColumnName(cell) == "value";
  });
}

// Detects two columns without a header. The first row must have both a key and a value.
std::optional<Layout> FindTwoColumns(std::vector<Row> rows, char separator) {
  const std::size_t preamble_rows = !rows.empty() && rows[0][0] == "sep=" ? 1 : 0;
  rows.erase(rows.begin(), rows.begin() + static_cast<std::ptrdiff_t>(preamble_rows));
  std::erase_if(rows, IsEmptyRow);
  const auto fits = [](const Row& row) { return row.size() > 1 && WidthOf(row) <= 2; };
  if (rows.empty() || WidthOf(rows[0]) != 2 || HasAnyColumnName(rows[0]) ||
      !std::all_of(rows.begin(), rows.end(), fits)) {
    return std::nullopt;
  }
  return Layout{.separator = separator,
                .padded = rows.size() > 1 && std::all_of(rows.begin(), rows.end(), IsPadded),
                .preamble_rows = preamble_rows};
}

std::vector<Layout> PossibleLayouts(const Source::Head& head, std::string_view separators) {
  std::vector<Layout> possible;
  for (const char separator : separators) {
    const std::vector<Row> rows = CompleteRowsOf(head, separator, false);
    if (const auto layout = FindHeader(rows, separator)) return {*layout};
    if (const auto layout = FindTwoColumns(rows, separator)) possible.push_back(*layout);
  }
  return possible;
}

// Such a row is almost certainly a header.
bool HasBothColumnNames(const Row& row) {
  if (WidthOf(row) != 2) return false;
  const std::string first = ColumnName(row[0]);
  const std::string second = ColumnName(row[1]);
  return (first == "key" && second == "value") || (first == "value" && second == "key");
}

std::string DescribeLayout(const Layout& layout) {
  return "a table separated by " + NameOf(layout.separator) +
         (layout.header ? " with a header" : " without a header: key, then value");
}

// Honours the line "sep=;" that Excel writes before a table.
std::string_view SeparatorsOf(const Source::Head& head, std::string_view separators) {
  const std::string_view hint = head.text.substr(0, head.text.find('\n')).substr(0, 5);
  return hint.starts_with("sep=") && hint.size() == 5 ? hint.substr(4) : separators;
}

std::string DescribeAmbiguity(const std::vector<Layout>& layouts, const Source::Head& head) {
  std::string choice;
  for (const Layout& layout : layouts) {
    const auto rows = CompleteRowsOf(head, layout.separator, false);
    choice += choice.empty() ? "the format is ambiguous: use " : ", or ";
    choice += layout.separator == '\t' ? "--format tsv" : "--separator " + NameOf(layout.separator);
    choice += " if the first key is " + Escape(rows.front().front());
  }
  return choice;
}

std::string_view CellOrEmpty(const Row& row, std::size_t column) {
  return column < row.size() ? Trimmed(row[column]) : "";
}

// Returns the decoded base64 column if it is filled, and the plain column otherwise. Returns
// nullopt if the base64 is invalid or the column is missing.
std::optional<std::string> CellOf(const Row& row, std::size_t plain, std::size_t encoded) {
  std::string_view digits = CellOrEmpty(row, encoded);
  if (digits.empty()) return plain < row.size() ? std::optional(row[plain]) : std::nullopt;
  const bool may_be_cut = digits.size() >= kMaxSpreadsheetCell;
  // The export puts an apostrophe before base64 that resembles a formula or a number.
  if (digits.starts_with('\'')) digits.remove_prefix(1);
  if (may_be_cut && digits.size() % 4 != 0) return std::nullopt;
  return DecodeBase64(digits);
}

// Drops the apostrophes that the export adds, and what tools alter: line ends, the blanks before
// them, and the blanks around the cell.
std::string ComparableCell(std::string_view cell) {
  std::string kept;
  for (const char letter : cell) {
    if (letter == '\r' || letter == '\n') {
      kept.resize(kept.find_last_not_of(" \t") + 1);
    } else if (letter != '\'') {
      kept += letter;
    }
  }
  return std::string(Trimmed(kept));
}

// The base64 column has the exact bytes, but an edit of the shown text must not be lost.
bool DiffersFromBase64(const Row& row, std::size_t plain, std::size_t encoded,
                       const std::string& decoded) {
  return !CellOrEmpty(row, encoded).empty() && !CellOrEmpty(row, plain).empty() &&
         ComparableCell(row[plain]) != ComparableCell(decoded);
}

// The error is the reason to skip the row.
Parsed<Record> ConvertRow(const Row& row, const Layout& layout) {
  if (WidthOf(row) > layout.columns) {
    return std::unexpected("more cells than columns: check for an unquoted " +
                           NameOf(layout.separator) + " inside a cell");
  }
  auto key = CellOf(row, layout.key, layout.key_base64);
  auto value = CellOf(row, layout.value, layout.value_base64);
  if (!key || !value) {
    return std::unexpected("the value is missing, or a base64 column is invalid");
  }
  if (DiffersFromBase64(row, layout.key, layout.key_base64, *key) ||
      DiffersFromBase64(row, layout.value, layout.value_base64, *value)) {
    return std::unexpected("a cell differs from its base64 column: clear the outdated one");
  }
  return Record{.key = *std::move(key), .value = *std::move(value)};
}

std::vector<ExtraField> OtherCellsOf(const Row& row, const Layout& layout) {
  std::vector<ExtraField> fields;
  fields.reserve(layout.others.size());
  for (const auto& [column, name] : layout.others)
    fields.push_back({name, CellOrEmpty(row, column)});
  return fields;
}

// Returns false if the import must stop.
bool AddRow(const Row& row, std::uint64_t line, const Layout& layout, RecordSink& sink) {
  Parsed<Record> record = ConvertRow(row, layout);
  if (!record) {
    sink.SkipInvalid(line, record.error());
    return true;
  }
  for (const std::string& cell : row) {
    const std::size_t invalid_at = FindInvalidUtf8(cell);
    if (invalid_at == kNoColumn) continue;
    sink.Fail(line, DescribeInvalidUtf8(static_cast<unsigned char>(cell[invalid_at])));
    return false;
  }
  if (!ApplyExtraFields(OtherCellsOf(row, layout), line, *record, sink)) return true;
  // An import cannot be resumed in the middle of a file with a header, because the header would be
  // lost.
  record->line = layout.header ? 0 : line;
  return sink.Add(*std::move(record));
}

// Concatenated exports repeat it.
bool IsExportHeader(const Row& row) {
  return std::ranges::equal(row, std::array{"key", "value", "key_base64", "value_base64"});
}

// The second last cell alone does not show that the last one is complete.
bool HasEndMarkOfExport(const CsvReader& reader, const Source& source) {
  return reader.last_quoted() || (reader.second_last_quoted() && !source.ended_inside_line());
}

// A CSV export has base64 columns, and may have a key that resembles such a mark.
bool IsMarkOfLinesFormat(const Row& row, const Layout& layout) {
  return layout.key_base64 == kNoColumn && WidthOf(row) == 1 && ParseLinesMark(row[0]).has_value();
}

void ReadRows(Source& source, RecordSink& sink, const Layout& layout) {
  CsvReader reader(source, layout.separator, layout.padded);
  Row row;
  std::size_t number = 0;
  std::uint64_t line = source.line();
  for (; reader.Next(row); line = source.line()) {
    ++number;
    if (IsExportHeader(row)) {
      if (reader.last_quoted() && !reader.first_quoted()) sink.marks().Begin();
      continue;
    }
    // The input ends within the header of a further export.
    if (source.ended_inside_line() && layout.key_base64 != kNoColumn && row[0] == "key" &&
        row.size() < layout.columns) {
      sink.marks().Begin();
    }
    if (sink.marks().open() && row.size() >= layout.columns && HasEndMarkOfExport(reader, source)) {
      sink.marks().End();
    }
    if (sink.marks().open() && source.ended_inside_line()) break;
    if (IsMarkOfLinesFormat(row, layout)) {
      return sink.Fail(line,
                       "this is an export in the lines format, whose escapes a table does not "
                       "have: save it with tabs between the cells, and use --format lines");
    }
    if (number <= layout.preamble_rows || IsEmptyRow(row)) continue;
    if (!layout.header && number <= kMaxPreambleRows && HasBothColumnNames(row)) {
      return sink.Fail(line,
                       "found the header key and value below the first row: delete the lines above "
                       "it if they are a title, or add the header above them if they are records");
    }
    if (!AddRow(row, line, layout, sink)) return;
  }
  if (!reader.failure().empty() && source.Peek() >= 0) return sink.Fail(line, reader.failure());
  if (sink.FailIfExportIsOpen("delete the quotes in its header")) return;
  if (!reader.failure().empty()) return sink.Fail(line, reader.failure());
  if (layout.header && layout.separator == '\t' && number == 1) {
    sink.Warn(1, "the table has only a header. Use --format lines if this line is a record");
  }
}

void ReadTable(Source& source, RecordSink& sink, std::string_view separators) {
  const Source::Head head = source.LookAhead();
  if (head.text.empty()) return;
  const std::vector<Layout> layouts = PossibleLayouts(head, SeparatorsOf(head, separators));
  if (layouts.empty()) {
    return sink.Fail(0,
                     "the table needs exactly two columns or a header: add a header row that names "
                     "the key and value columns, or delete the title above a table of two columns");
  }
  if (layouts.size() > 1) return sink.Fail(0, DescribeAmbiguity(layouts, head));
  ReadRows(source, sink, layouts.front());
}

void ReadCsv(Source& source, RecordSink& sink, const FormatOptions& options) {
  const std::string given(1, options.separator);
  ReadTable(source, sink, options.separator != '\0' ? std::string_view(given) : kSeparators);
}

void ReadTsv(Source& source, RecordSink& sink, const FormatOptions&) {
  ReadTable(source, sink, "\t");
}

std::optional<std::string> DetectCsv(const Source::Head& head) {
  const auto layouts = PossibleLayouts(head, SeparatorsOf(head, kSeparators));
  if (layouts.empty()) return std::nullopt;
  return layouts.size() == 1 ? DescribeLayout(layouts.front()) : "a table";
}

// Tab-separated input without a header is left to the `lines` format.
std::optional<std::string> DetectTsv(const Source::Head& head) {
  if (IsCsvExport(head.text)) return std::nullopt;
  const auto rows = CompleteRowsOf(head, '\t', false);
  const auto layout = FindHeader(rows, '\t');
  if (!layout) return std::nullopt;
  const auto spans_lines = [](const std::string& cell) { return cell.find('\n') != kNoColumn; };
  const bool beyond_first_line =
      layout->preamble_rows > 1 || std::ranges::any_of(rows[0], spans_lines);
  if (beyond_first_line && LooksLikeScanOutput(head)) return std::nullopt;
  return DescribeLayout(*layout);
}

}  // namespace

bool IsTableWith(const Source::Head& head, std::string_view separator) {
  return !PossibleLayouts(head, separator).empty();
}

const Format kCsvFormat = {
    .name = "csv",
    .description =
        "two columns, or a header that names the key and value columns, separated by comma, ; or |",
    .detect = DetectCsv,
    .read = ReadCsv};
const Format kTsvFormat = {.name = "tsv",
                           .description = "like csv, but tab-separated, with literal backslashes",
                           .detect = DetectTsv,
                           .read = ReadTsv};

}  // namespace quorate::tools
