#include "tools/export/cell_escapes.h"

#include "client/common/hex.h"
#include "client/common/parse.h"
#include "client/common/utf8.h"
#include "src/format/base64.h"
#include "src/format/escape.h"
#include "tools/export/spreadsheet.h"
#include "tools/import/export_marks.h"
#include "tools/import/text.h"

namespace quorate::tools {
namespace {

// Some spreadsheets drop a leading apostrophe.
bool HasFragileStart(std::string_view bytes) {
  if (IsPlainInteger(bytes)) return false;
  return bytes.starts_with(' ') || bytes.starts_with('\'') || bytes.starts_with(kLinesMarkStart) ||
         StartsFormula(bytes) || MayBeRetyped(bytes);
}

// A spreadsheet drops control characters, and git takes a file with a zero byte for binary.
bool CanBeShownInCell(std::string_view bytes) {
  const auto is_control = [](unsigned char byte) {
    return byte < ' ' && byte != '\t' && byte != '\n' && byte != '\r';
  };
  return PrefixBefore(bytes, is_control).size() == bytes.size() &&
         FindInvalidUtf8(bytes) == std::string_view::npos;
}

std::string ShownInCell(std::string_view text) {
  std::string shown = EscapeFormulas(text);
  if (MayBeRetyped(shown)) shown.insert(0, 1, '\'');
  return shown;
}

// Whether a tool may alter the cell, although it takes it for text.
bool IsFragileText(std::string_view text) {
  return text.size() > kMaxSpreadsheetCell || text.starts_with('\'') || Trimmed(text) != text ||
         FindAnyOf(text, "\t\r\n") != std::string_view::npos;
}

}  // namespace

// The later bytes of an escaped character are invalid on their own, and so are escaped too.
void AppendLinesField(std::string& line, std::string_view bytes) {
  if (HasFragileStart(bytes)) {
    line += "\\x" + FormatHex(static_cast<unsigned char>(bytes[0]), 2);
    bytes.remove_prefix(1);
  }
  const bool ends_with_space = bytes.ends_with(' ');
  if (ends_with_space) bytes.remove_suffix(1);
  for (std::size_t at = bytes.find('"'); at != std::string_view::npos; at = bytes.find('"')) {
    AppendEscaped(line, bytes.substr(0, at));
    line += "\\x22";
    bytes.remove_prefix(at + 1);
  }
  AppendEscaped(line, bytes);
  if (ends_with_space) line += "\\x20";
}

CsvCells MakeCsvCells(std::string_view bytes) {
  CsvCells cells;
  if (CanBeShownInCell(bytes)) cells.shown = ShownInCell(bytes);
  // Base64 can start with +, or resemble a number.
  if (cells.shown != bytes || IsFragileText(bytes)) cells.base64 = ShownInCell(EncodeBase64(bytes));
  return cells;
}

}  // namespace quorate::tools
