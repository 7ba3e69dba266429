#include "tools/import/detection.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "client/common/parse.h"
#include "tools/import/lines_marks.h"
#include "tools/import/text.h"

namespace quorate::tools {
namespace {

using Detection = std::expected<DetectedFormat, std::string>;
using HeadLines = std::vector<std::string_view>;
using HeadRecords = std::vector<std::pair<std::string, std::string>>;

constexpr std::string_view kYamlError =
    "looks like YAML, which cannot be imported: convert it to JSON, for example with yq. If each "
    "line is key: value without quotes, use --format properties";
constexpr std::string_view kIniError =
    "looks like TOML or INI, which cannot be imported: convert it to JSON, or to key=value lines "
    "without sections for --format env";
constexpr std::string_view kMarkupError =
    "looks like XML or HTML, which cannot be imported: convert it to JSON or CSV. If it was "
    "downloaded, check whether it is an error page";
constexpr std::string_view kNamedLinesError =
    "looks like key:value lines, as consul kv get -recurse prints them, which cannot be split "
    "reliably: use consul kv export instead, or --format properties if each key ends at the first "
    "colon, = or space";

// Returns the extension in lower case, and "env" for names such as .env.local.
std::string ExtensionOf(std::string_view path) {
  const std::string name = AsciiLowerCase(std::string(path.substr(path.rfind('/') + 1)));
  const std::size_t dot = name.rfind('.');
  std::string extension = dot == std::string::npos ? "" : name.substr(dot + 1);
  const bool known = IsOneOf(extension, {"csv", "tsv", "properties", "yaml", "yml", "toml", "ini"});
  return !known && (name.starts_with(".env") || name.find(".env.") != std::string::npos)
             ? "env"
             : extension;
}

// Leaves out a last line that may continue beyond the head.
std::string_view WholeLinesOf(const Source::Head& head) {
  return head.complete ? head.text : head.text.substr(0, head.text.rfind('\n'));
}

// Returns the lines that are not blank, with their indentation.
HeadLines SplitHead(const Source::Head& head) {
  HeadLines lines;
  for (std::string_view rest = WholeLinesOf(head); !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    if (!Trimmed(line).empty()) lines.push_back(line);
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
  }
  return lines;
}

bool HasTab(std::string_view line) {
  return line.find('\t') != std::string_view::npos;
}

bool IsCommentLine(std::string_view line) {
  return Trimmed(line).find_first_of("#;!") == 0;
}

// Returns the text after the setting's name with which the line starts, or "" if there is no name.
std::string_view AfterSettingName(std::string_view line) {
  line = Trimmed(line);
  const std::size_t end = line.find_first_of(" \t=:,;|\"'{<");
  return end == 0 || end == std::string_view::npos ? "" : Trimmed(line.substr(end));
}

bool IsAssignmentLine(std::string_view line) {
  return AfterSettingName(line).starts_with('=');
}

bool IsMappingLine(std::string_view line) {
  const std::string_view rest = AfterSettingName(line);
  return rest == ":" || rest.starts_with(": ");
}

bool LooksLikeIni(const HeadLines& lines) {
  return (IsSectionHeader(lines[0]) || IsAssignmentLine(lines[0])) &&
         std::ranges::any_of(lines, IsSectionHeader);
}

bool LooksLikeYaml(const HeadLines& lines) {
  const auto starts_node = [](std::string_view line) {
    return IsMappingLine(line) || line.starts_with("- ") || Trimmed(line) == "---";
  };
  return starts_node(lines[0]) && std::ranges::all_of(lines, [&](std::string_view line) {
           return starts_node(line) || line.starts_with(' ');
         });
}

// Flat YAML is also valid as properties, but nested YAML would lose its structure.
bool LooksLikeNestedYaml(const HeadLines& lines) {
  const auto nests = [](std::string_view parent, std::string_view child) {
    return AfterSettingName(parent) == ":" && (child.starts_with(' ') || child.starts_with("- "));
  };
  return LooksLikeYaml(lines) && std::ranges::adjacent_find(lines, nests) != lines.end();
}

bool LooksLikeMarkup(const HeadLines& lines) {
  const std::string start = AsciiLowerCase(std::string(Trimmed(lines[0]).substr(0, 5)));
  return IsOneOf(start, {"<?xml", "<!doc", "<html"});
}

// An export is a table even if its file is named like a configuration file.
bool LooksLikeTable(const Source::Head& head, std::string_view first_line) {
  if (IsAssignmentLine(first_line) || IsMappingLine(first_line)) return false;
  return LooksLikeScanOutput(head) ||
         (AfterSettingName(first_line).find_first_of(",;|") == 0 && kCsvFormat.detect(head));
}

bool LooksLikeProperties(const HeadLines& lines) {
  bool continued = false;
  for (const std::string_view line : lines) {
    if (!continued && !IsAssignmentLine(line) && !IsMappingLine(line)) return false;
    continued = Trimmed(line).ends_with('\\');
  }
  return std::ranges::any_of(lines, IsAssignmentLine);
}

// Returns nullopt if the head is not valid in this format.
std::optional<HeadRecords> ParseHeadAs(const Format& format, const Source::Head& head) {
  HeadRecords records;
  RecordSink sink([&](Record record) {
    records.emplace_back(std::move(record.key), std::move(record.value));
    return true;
  });
  Source source(WholeLinesOf(head));
  format.read(source, sink, {});
  const bool cut_by_head = !head.complete && source.Peek() < 0;
  if (records.empty() || (!sink.failure().empty() && !cut_by_head)) return std::nullopt;
  return records;
}

// Environment variables have upper-case names by convention, or the prefix "export".
bool HasEnvNames(const HeadRecords& records, const HeadLines& lines) {
  const auto is_upper_case = [](const auto& record) {
    return record.first.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") ==
           std::string::npos;
  };
  return std::ranges::all_of(records, is_upper_case) ||
         std::ranges::any_of(lines, [](auto line) { return line.starts_with("export "); });
}

bool HasQuotedValue(std::string_view line) {
  return IsAssignmentLine(line) &&
         Trimmed(AfterSettingName(line).substr(1)).find_first_of("\"'") == 0;
}

// Properties have dotted names by convention, and no quotes around their values.
bool HasPropertyNames(const HeadLines& lines) {
  const auto is_dotted = [](std::string_view line) { return line.find('.') < line.find('='); };
  return std::ranges::any_of(lines, is_dotted) && std::ranges::none_of(lines, HasQuotedValue);
}

// Whether a backslash may be data, as in C:\temp, which the rules of properties would change.
bool MayHaveLiteralBackslash(std::string_view line) {
  for (auto at = line.find('\\'); at < line.size() - 1; at = line.find('\\', at + 2)) {
    if (line.substr(at + 1, 1).find_first_of("\\u=:#! \r") != 0) return true;
  }
  return false;
}

DetectedFormat EnvDetected() {
  return {.format = &kEnvFormat, .description = "a .env file"};
}

DetectedFormat PropertiesDetected() {
  return {.format = &kPropertiesFormat, .description = "Java properties"};
}

Detection Undetectable(std::string_view reason) {
  return std::unexpected(std::string(reason));
}

// Tells .env files from properties by their content. Returns nullopt if the input is neither.
std::optional<Detection> DetectAssignments(const Source::Head& head, const HeadLines& lines) {
  const auto as_env = ParseHeadAs(kEnvFormat, head);
  if (as_env && HasEnvNames(*as_env, lines)) return EnvDetected();
  const bool properties = LooksLikeProperties(lines);
  if (!as_env && !properties) return std::nullopt;
  if (kCsvFormat.detect(head)) {
    return Undetectable(std::string("is ambiguous: use ") + (as_env ? "--format env or " : "") +
                        "--format properties if a key ends at =, or --format csv if it is a table");
  }
  if (!properties) return EnvDetected();
  // Properties would store such a comment as a key.
  const auto is_ini_comment = [](std::string_view line) { return Trimmed(line).starts_with(';'); };
  if (std::ranges::any_of(SplitHead(head), is_ini_comment)) {
    return Undetectable("has comments that start with ;, as in INI: start them with # instead");
  }
  if (HasPropertyNames(lines) || as_env == ParseHeadAs(kPropertiesFormat, head)) {
    return PropertiesDetected();
  }
  if (as_env) {
    return Undetectable(
        "is ambiguous: use --format env if quotes enclose values, or --format properties if they "
        "are data and backslashes are escapes. Convert TOML to JSON first");
  }
  if (std::ranges::any_of(lines, HasQuotedValue) ||
      std::ranges::any_of(lines, MayHaveLiteralBackslash)) {
    return Undetectable(
        "is not a valid .env file, and has quotes or backslashes: use --format properties if "
        "quotes are data and backslashes are escapes. Otherwise remove the quotes and double the "
        "backslashes first");
  }
  return PropertiesDetected();
}

// Recognises configuration files, which could otherwise pass for a table or for broken JSON.
std::optional<Detection> DetectConfiguration(const Source::Head& head, std::string_view extension) {
  HeadLines lines = SplitHead(head);
  const bool tab_separated = std::ranges::all_of(lines, HasTab);
  std::erase_if(lines, IsCommentLine);
  const bool json =
      !lines.empty() && Trimmed(lines[0]).find_first_of("{[") == 0 && !IsSectionHeader(lines[0]);
  if (json || IsOneOf(extension, {"csv", "tsv"})) return std::nullopt;
  if (!lines.empty() && LooksLikeTable(head, lines[0])) return std::nullopt;
  if (IsOneOf(extension, {"yaml", "yml"})) return Undetectable(kYamlError);
  if (IsOneOf(extension, {"toml", "ini"})) return Undetectable(kIniError);
  if (!lines.empty() && !tab_separated && LooksLikeMarkup(lines)) return Undetectable(kMarkupError);
  if (extension == "env") return EnvDetected();
  if (extension == "properties") {
    if (!lines.empty() && LooksLikeIni(lines)) return Undetectable(kIniError);
    if (!lines.empty() && LooksLikeNestedYaml(lines)) return Undetectable(kYamlError);
    return PropertiesDetected();
  }
  if (lines.empty() || tab_separated || kDebianFormat.detect(head)) return std::nullopt;
  if (auto assignments = DetectAssignments(head, lines)) return assignments;
  if (LooksLikeIni(lines)) return Undetectable(kIniError);
  if (LooksLikeYaml(lines)) return Undetectable(kYamlError);
  return std::nullopt;
}

// Returns the key of a line such as "hosts:a,b", "hosts=a,b" or "app/hosts a,b", or "" if it has
// none. Times, IP addresses and URLs are not keys that end at their colon.
std::string_view LeadingKeyOf(std::string_view line) {
  const std::size_t end = line.find_first_of(":= ,;|\t\"");
  if (end == std::string_view::npos || (line[0] >= '0' && line[0] <= '9')) return "";
  const std::string_view key = line.substr(0, end);
  const bool ends_key = (line[end] == ':' && !line.substr(end).starts_with("://")) ||
                        line[end] == '=' ||
                        (line[end] == ' ' && key.find('/') != std::string_view::npos);
  return ends_key ? key : "";
}

// Such lines pass for a table if each value has one separator. Their keys are distinct, unlike the
// "user" of the rows "user:1,Ann" and "user:2,Bob", and are either sorted or paths.
bool LooksLikeNamedLines(const HeadLines& lines) {
  HeadLines keys;
  std::ranges::transform(lines, std::back_inserter(keys), LeadingKeyOf);
  const auto is_path = [](std::string_view key) { return key.find('/') != std::string_view::npos; };
  if (!std::ranges::is_sorted(keys) && std::ranges::none_of(keys, is_path)) return false;
  std::ranges::sort(keys);
  return !keys.empty() && !keys[0].empty() && std::ranges::adjacent_find(keys) == keys.end();
}

std::optional<DetectedFormat> DetectByContent(const Source::Head& head) {
  for (const Format& format : Formats()) {
    if (format.detect == nullptr) continue;
    if (auto found = format.detect(head)) return DetectedFormat{&format, *std::move(found)};
  }
  return std::nullopt;
}

}  // namespace

Validation<> ValidateWholeInput(std::string_view text) {
  const bool blank = text.find_first_not_of(" \t\r\n") == std::string_view::npos;
  // An export without records may have Windows line ends.
  if (blank && !text.ends_with(kJsonWithoutRecords) && !text.ends_with(" \t \r\n")) {
    return std::unexpected("is empty: check whether the command that produced it failed");
  }
  if (StartsFirstLineOfExport(text) && !text.ends_with('\n')) {
    return std::unexpected("is truncated within the first line of an export");
  }
  return {};
}

Detection DetectFormat(const Source::Head& head, std::string_view path,
                       const FormatOptions& options) {
  if (FindLinesMark(head)) return DetectedFormat{&kLinesFormat, "an export"};
  const std::string extension = ExtensionOf(path);
  if (auto configuration = DetectConfiguration(head, extension)) return *configuration;
  const std::optional<DetectedFormat> found = DetectByContent(head);
  const HeadLines lines = SplitHead(head);
  const bool declared_table = options.separator != '\0' || IsOneOf(extension, {"csv", "tsv"});
  if (!declared_table && !std::ranges::all_of(lines, HasTab) && LooksLikeNamedLines(lines)) {
    if (!found) return Undetectable(kNamedLinesError);
    if (IsOneOf(found->format->name, {"csv", "lines"})) {
      return Undetectable(std::string(kNamedLinesError) + ". Use --format " +
                          std::string(found->format->name) + " if it is a table");
    }
  }
  if (found) return *found;
  return Undetectable(
      "matches no format that can be detected. See quorate import --help for the formats (a table "
      "needs a header with key and value, or two columns and no title, and etcdctl needs -w json)");
}

}  // namespace quorate::tools
