// Reads the output of `scan` and `export`: key, tab, value. An export adds its marks and the TTLs.
#include <algorithm>
#include <array>
#include <utility>

#include "client/common/validation.h"
#include "src/format/escape.h"
#include "tools/import/extra_fields.h"
#include "tools/import/format.h"
#include "tools/import/lines_marks.h"
#include "tools/import/text.h"

namespace quorate::tools {
namespace {

// Removes the field that starts with `label` from the end of `text`, and returns its content.
std::string_view TakeLabelledField(std::string_view& text, std::string_view label) {
  const std::size_t at = text.find(label);
  if (at == std::string_view::npos) return "";
  return std::exchange(text, text.substr(0, at)).substr(at + label.size());
}

bool IsInQuotes(std::string_view field) {
  return field.size() > 1 && field.front() == '"' && field.back() == '"' &&
         field.find('\\') == std::string_view::npos;
}

// Detects CSV quoting: a quoted key, a quoted value with doubled quotes inside, or a quote that is
// still open at the end of the line. Quotes around any other value may be data, as in a JSON
// string.
bool HasSpreadsheetQuotes(std::string_view key, std::string_view value) {
  if (IsInQuotes(key)) return true;
  if (IsInQuotes(value)) return value.find("\"\"", 1) < value.size() - 2;
  return value.starts_with('"') && value.find('"', 1) == std::string_view::npos;
}

// Rejects a line that has a tab but could also be in another format or encoding. The error names
// the options that resolve the ambiguity.
Validation<> ValidateUnambiguous(std::string_view key, std::string_view value, bool from_scan) {
  const std::size_t invalid_at = std::min(FindInvalidUtf8(key), FindInvalidUtf8(value));
  if (invalid_at != std::string_view::npos) {
    return std::unexpected("not UTF-8; " + std::string(kInvalidUtf8Hint) +
                           ". Use --format lines to import the bytes unchanged");
  }
  for (const std::string_view field : {key, value}) {
    const std::string_view invalid_escape = FindInvalidEscape(field);
    if (!invalid_escape.empty()) {
      return std::unexpected(
          "'" + Escape(invalid_escape) +
          "' is not a valid escape: use --format tsv if backslashes are literal, or --format lines "
          "if \\t, \\n, \\\\ and \\xNN are escapes");
    }
  }
  if (!from_scan && HasSpreadsheetQuotes(key, value)) {
    return std::unexpected(
        "ambiguous quotes: use --format tsv if they are spreadsheet quoting, or --format lines if "
        "they are part of the data");
  }
  if (value.find('\t') != std::string_view::npos) {
    return std::unexpected(
        "more than one tab: use --format tsv with a header that names the key and value columns, "
        "or --format lines if the value is the rest of the line");
  }
  return {};
}

bool IsCapitalised(std::string_view text) {
  return text.size() > 1 && text[0] >= 'A' && text[0] <= 'Z' && text[1] >= 'a' && text[1] <= 'z';
}

// The export of an empty table has only this line.
bool IsHeader(const std::string& key, const std::string& value) {
  return AsciiLowerCase(value) == "value" &&
         (value != "value" || IsOneOf(AsciiLowerCase(key), {"name", "id"}));
}

void RejectLeadingLine(std::uint64_t number, const std::string& what, RecordSink& sink) {
  sink.Fail(number, "this line looks like " + what +
                        ": delete it, or use --format lines if it is a record");
}

// A spreadsheet saves a title as a row with one filled cell, which also reads as a key with an
// empty value. Returns false if the first line is probably a title or a header. The output of
// `scan` must stay importable, so it only gets a warning.
bool CheckFirstLine(const Source::Head& head, bool from_scan, RecordSink& sink) {
  Source source(head.text);
  std::string first;
  std::uint64_t number = 1;
  while (source.ReadLine(first) && IsBlankLine(first)) ++number;
  std::string second;
  const bool alone = !source.ReadLine(second);
  const std::string key = first.substr(0, first.find('\t'));
  const std::string value = first.substr(std::min(key.size() + 1, first.size()));
  if (alone && !IsHeader(key, value)) return true;
  const bool title = IsBlankLine(value) && !second.starts_with(key);
  const bool header = AsciiLowerCase(value) == "value" && !second.ends_with(value);
  if (!title && !header) return true;
  const bool likely =
      header ? value != "value"
             : IsBlankLine(second) || IsCapitalised(key) || key.find(' ') != std::string::npos;
  // Scan never prints a carriage return.
  const bool edited = !from_scan || head.text.find('\r') != std::string_view::npos ||
                      AsciiLowerCase(second) == "key\tvalue";
  const std::string what = title ? "a title" : "a header";
  if (alone || (likely && edited)) {
    RejectLeadingLine(number, what, sink);
    return false;
  }
  sink.Warn(number, "imported as a record. If this line is " + what + ", delete the key " +
                        Escape(key.substr(0, 100)));
  return true;
}

// `mark` is the first one, if the input is an export. Returns false if the import must stop.
bool CheckStartOfLines(const Source::Head& head, const std::optional<LinesMark>& mark,
                       bool from_scan, RecordSink& sink) {
  if (!mark) return CheckFirstLine(head, from_scan, sink);
  const std::optional<std::uint64_t> title = FindTitleOfExport(head, *mark);
  if (title) RejectLeadingLine(*title, "a title", sink);
  return !title;
}

std::optional<std::string> DetectLines(const Source::Head& head) {
  Source source(head.text);
  std::string line;
  while (source.ReadLine(line) && IsBlankLine(line)) continue;
  if (line.find('\t') == std::string::npos) return std::nullopt;
  return "tab-separated lines in scan format";
}

void WarnOfDoubtfulLine(const std::string& line, std::uint64_t number, bool guessed,
                        RecordSink& sink) {
  if (!sink.warning().empty()) return;
  if (!guessed) {
    if (const std::string_view invalid = FindInvalidEscape(line); !invalid.empty()) {
      sink.Warn(number, "'" + Escape(invalid) +
                            "' is not a valid escape and is imported unchanged. Use --format tsv "
                            "if all backslashes are literal");
    }
    sink.WarnIfNotUtf8(number, line);
  }
  if (guessed && IsInQuotes(std::string_view(line).substr(line.find('\t') + 1))) {
    sink.Warn(number,
              "the quotes are imported as part of the value. Use --format tsv if they are "
              "spreadsheet quoting");
  }
  if (sink.accepted() == 0 && !sink.marks().open() && line == "key\tvalue") {
    sink.Warn(number, "imported as a record. Use --format tsv if this line is a header");
  }
}

// Returns false if the import must stop.
bool AddLine(const std::string& line, std::uint64_t number, bool guessed, bool from_scan,
             RecordSink& sink) {
  const std::size_t tab = line.find('\t');
  if (tab == std::string::npos) {
    sink.SkipInvalid(number, "no tab between key and value");
    return true;
  }
  const std::string_view key = std::string_view(line).substr(0, tab);
  std::string_view value = std::string_view(line).substr(tab + 1);
  std::string_view ttl = TakeLabelledField(value, kLinesTtl);
  const std::string_view lease = TakeLabelledField(ttl, kLinesLease);
  const std::array fields = {ExtraField{"ttl_ms", ttl}, ExtraField{"lease", lease}};
  Record record{.key = Unescape(key), .value = Unescape(value), .line = number};
  if (!ApplyExtraFields(fields, number, record, sink)) return true;
  if (guessed) {
    if (const auto valid = ValidateUnambiguous(key, value, from_scan); !valid) {
      sink.Fail(number, valid.error());
      return false;
    }
  }
  WarnOfDoubtfulLine(line, number, guessed, sink);
  return sink.Add(std::move(record));
}

// Within an export that no spreadsheet has saved, a line with a tab is a record. Exports have
// always escaped a key that starts like the end mark, but older ones no other.
std::optional<LinesMark> MarkOfLine(std::string_view line, bool in_plain_export) {
  const bool is_record =
      in_plain_export && line.contains('\t') && !line.starts_with(MarkLine(kLinesEnd));
  return is_record ? std::nullopt : ParseLinesMark(line);
}

// A line is cut short by the end of the input, or by the next export.
bool IsLineCutShort(std::string_view line, const std::optional<LinesMark>& mark,
                    const Source& source) {
  if (mark) return mark->begins && source.ended_inside_line();
  return source.ended_inside_line() || line.ends_with(MarkLine(kLinesBegin));
}

void ReadLines(Source& source, RecordSink& sink, const FormatOptions& options) {
  std::optional<LinesMark> nearest = FindLinesMark(source.LookAhead());
  const bool from_scan = options.guessed && (nearest || LooksLikeScanOutput(source.LookAhead()));
  if (options.guessed && !CheckStartOfLines(source.LookAhead(), nearest, from_scan, sink)) return;
  const bool quoted = nearest && HasAddedQuotes(source.LookAhead());
  std::string line;
  for (std::uint64_t number = source.line(); source.ReadLine(line); number = source.line()) {
    const bool in_table = quoted || (nearest && nearest->in_table);
    const std::optional<LinesMark> mark = MarkOfLine(line, sink.marks().open() && !in_table);
    if (sink.marks().open() && IsLineCutShort(line, mark, source)) break;
    if (mark) {
      nearest = mark;
      mark->begins ? sink.marks().Begin() : sink.marks().End();
      continue;
    }
    if (nearest) RestoreExportedLine(nearest->added_spaces, in_table, line);
    if (IsBlankLine(line)) continue;
    if (in_table && line.size() >= kMaxSpreadsheetCell) {
      sink.SkipInvalid(number, "a spreadsheet may have cut this long value: import the original");
    } else if (!AddLine(line, number, options.guessed, from_scan, sink)) {
      return;
    }
  }
  sink.FailIfExportIsOpen("delete the line \"" + std::string(MarkLine(kLinesBegin)) + "\"");
}

}  // namespace

bool LooksLikeScanOutput(const Source::Head& head) {
  Source source(head.text);
  std::string line;
  std::string last;
  bool quoted = true;
  while (source.ReadLine(line)) {
    const std::size_t tab = line.find('\t');
    const bool truncated = source.Peek() < 0 && !head.complete;
    if (truncated && tab == std::string::npos) break;
    if (tab == std::string::npos) return false;
    const std::string key = Unescape(std::string_view(line).substr(0, tab));
    if (key <= last) return false;
    quoted = quoted && IsInQuotes(key);
    last = key;
  }
  return !quoted;
}

const Format kLinesFormat = {
    .name = "lines",
    .description = "tab-separated key and value, as scan and export write them",
    .detect = DetectLines,
    .read = ReadLines};

}  // namespace quorate::tools
