// Reads JSON objects with a key and a value: one per line, in an array, or concatenated. Also reads
// a single object whose members are the records.
#include "tools/import/json.h"

#include <algorithm>
#include <array>

#include "client/common/validation.h"
#include "src/format/base64.h"
#include "tools/import/dump_check.h"
#include "tools/import/text.h"

namespace quorate::tools {
namespace {

constexpr std::array kDialects = {&kEtcdDialect, &kConsulDialect, &kRedisDialect, &kPlainDialect};
constexpr std::string_view kJsonBlanks = " \t\r\n";

struct JsonLayout {
  JsonObject first{};
  bool in_array = false;
  JsonShape shape = JsonShape::kObjects;
  bool by_lines = false;  // each line is a separate JSON text
};

const JsonDialect* DialectOf(const JsonObject& object) {
  const auto* const found =
      std::find_if(kDialects.begin(), kDialects.end(),
                   [&](const JsonDialect* one) { return one->matches(object); });
  return found == kDialects.end() ? nullptr : *found;
}

// Without "ttl" or "db", a Redis record looks like plain JSON that has a "type" field. Such an
// object is plain if the user chose a JSON format.
const JsonDialect* DialectOrPlain(const JsonObject& object, bool guessed) {
  const JsonDialect* dialect = DialectOf(object);
  const bool unsure = dialect == &kRedisDialect && !object.Has("ttl") && !object.Has("db");
  return dialect == nullptr || (unsure && !guessed) ? &kPlainDialect : dialect;
}

// An etcd response without results has only a header.
bool IsEtcdReply(const JsonObject& object) {
  const JsonValue* header = object.Find("header");
  return object.Has("kvs") ||
         (header != nullptr && header->text.find("\"cluster_id\"") != std::string::npos);
}

JsonShape ShapeOf(const JsonLayout& layout) {
  if (layout.in_array || DialectOf(layout.first) != nullptr) return JsonShape::kObjects;
  return IsEtcdReply(layout.first) ? JsonShape::kKvs : JsonShape::kMembers;
}

enum class FirstLine { kWhole, kUnfinished, kBroken };

FirstLine ClassifyFirstLine(std::string_view text) {
  Source line(text);
  JsonStreamReader reader(JsonShape::kObjects,
                          {.on_object = [](const JsonObject&) { return true; },
                           .on_invalid = [](std::uint64_t, const std::string&) {}});
  if (reader.Read(line, true)) return FirstLine::kWhole;
  return reader.truncated() ? FirstLine::kUnfinished : FirstLine::kBroken;
}

std::optional<JsonLayout> DetectJsonLayout(const Source::Head& head) {
  const std::size_t begin = head.text.find_first_not_of(kJsonBlanks);
  if (begin == std::string_view::npos) return std::nullopt;
  const std::string_view text = head.text.substr(begin);
  if (text[0] != '{' && text[0] != '[') return std::nullopt;
  const std::size_t end = std::min(text.find('\n'), text.size());
  const bool has_end = end < text.size() || head.complete;
  const FirstLine first_line =
      has_end ? ClassifyFirstLine(text.substr(0, end)) : FirstLine::kUnfinished;
  if (first_line == FirstLine::kBroken && text.substr(0, end).find('\t') != std::string::npos) {
    return std::nullopt;  // a tab-separated line whose key looks like JSON
  }
  JsonLayout layout;
  bool complete = false;
  JsonStreamReader reader(JsonShape::kObjects,
                          {.on_object =
                               [&](JsonObject object) {
                                 layout.first = std::move(object);
                                 complete = true;
                                 return false;
                               },
                           .on_invalid = [](std::uint64_t, const std::string&) {}});
  Source source(text);
  reader.Read(source, false);
  layout.in_array = reader.in_array();
  if (!complete) {
    layout.first = reader.unfinished();
    if (!reader.unfinished_member().empty()) {
      layout.first.members.try_emplace(reader.unfinished_member());
    }
  }
  layout.shape = ShapeOf(layout);
  layout.by_lines = first_line != FirstLine::kUnfinished ||
                    (text[0] == '{' && text.substr(end).starts_with("\n{"));
  return layout;
}

// Whether the input is one object of records, and its first member is of `dialect`.
bool FirstMemberMatches(const JsonLayout& layout, const JsonDialect& dialect) {
  if (layout.shape != JsonShape::kMembers || dialect.from_member == nullptr ||
      layout.first.members.empty()) {
    return false;
  }
  const auto& [name, value] = *layout.first.members.begin();
  const JsonValue key = {JsonValue::Kind::kString, name};
  return dialect.from_member({.members = {{"key", key}, {"value", value}}}).has_value();
}

void SkipLine(Source& source) {
  while (source.Peek() >= 0 && source.Peek() != '\n') source.Get();
}

std::string MemberNames(const JsonObject& object) {
  std::string names;
  for (const auto& [name, value] : object.members) names += (names.empty() ? "" : ", ") + name;
  return names.substr(0, 100);
}

// Whether the object is the error response of an HTTP API, such as that of etcd or Quorate.
bool IsErrorResponse(const JsonObject& object) {
  const auto describes_error = [](const auto& member) {
    return IsOneOf(member.first, {"error", "errors", "errorcode", "code", "message", "details",
                                  "cause", "index"});
  };
  return std::ranges::all_of(object.members, describes_error) &&
         (object.Has("error") || object.Has("errors") || object.Has("errorcode") ||
          (object.Has("code") && object.Has("message")));
}

bool IsEncodingFailure(const JsonStreamReader& reader) {
  return !reader.truncated() && reader.failure().find("ill-formed UTF-8") != std::string::npos;
}

// The first object shows whether the input has keys and values at all.
Validation<> ValidateFirstObject(const JsonLayout& layout, bool may_be_error) {
  if (may_be_error && layout.shape == JsonShape::kMembers && IsErrorResponse(layout.first)) {
    return std::unexpected("the input looks like an error response, with the fields " +
                           MemberNames(layout.first) +
                           ". Check the command that produced it, or use --format json to "
                           "import the fields as keys");
  }
  if (layout.shape != JsonShape::kObjects || layout.first.members.empty() ||
      DialectOf(layout.first) != nullptr) {
    return {};
  }
  return std::unexpected("the objects need key and value fields, but have " +
                         MemberNames(layout.first) +
                         ". Select the fields with jq -c '.[] | {key: .NAME, value: .NAME}'. "
                         "If the field names are the keys, extract the object with jq '.[0]'");
}

// Whether the input that would be read as a map begins with a record that lacks its key or value.
bool BeginsWithIncompleteRecord(const JsonLayout& layout, const Source::Head& head) {
  const auto is_field = [](const auto& member) {
    return IsOneOf(member.first, {"key", "key_base64", "value", "value_base64"});
  };
  const auto& members = layout.first.members;
  const auto fields = static_cast<std::size_t>(std::ranges::count_if(members, is_field));
  if (layout.shape != JsonShape::kMembers || fields == 0) return false;
  if (fields + (layout.first.Has("ttl_ms") ? 1 : 0) == members.size()) return true;
  const std::size_t second_line = head.text.find("\n{");
  if (!layout.by_lines || second_line == std::string_view::npos) return false;
  const std::optional<JsonObject> second = ParseObject(head.text.substr(second_line + 1));
  return second && DialectOf(*second) != nullptr;
}

// Older exports have no checksum, so their first record never counts as edited.
bool IsEditedFirstRecord(const JsonObject& object) {
  const auto text = [&](const std::string& name) {
    return object.Text(object.Has(name) ? name : name + "_base64");
  };
  const bool has_checksum = object.ending.find_first_not_of(" \t") == kJsonBeginMarkBytes - 1;
  return has_checksum && object.ending != JsonBeginMark(text("key"), text("value"));
}

void CountMarks(const JsonObject& object, ExportMarks& marks) {
  const std::string_view ending = object.ending;
  if (ending.ends_with(kJsonBegin) && IsEditedFirstRecord(object)) {
    marks.BeginWithEditedRecord();
  } else if (ending.ends_with(kJsonBegin) || ending.ends_with(kJsonBeginAndEnd)) {
    marks.Begin();
  }
  if (ending.ends_with(kJsonEnd)) marks.End();
}

bool AddObject(const JsonObject& object, const JsonDialect* dialect, bool by_lines,
               DumpCheck& check, RecordSink& sink) {
  if (!check.OnObject(object, *dialect)) return false;
  if (object.too_large) {
    sink.SkipInvalid(object.line,
                     "the object is larger than 4 MiB, has more than 100 members, or has a member "
                     "larger than 2 MiB");
    return true;
  }
  const auto expanded = dialect->from_member == nullptr || dialect->matches(object)
                            ? std::nullopt
                            : dialect->from_member(object);
  auto record = dialect->convert(expanded ? *expanded : object, sink);
  if (!record) return sink.failure().empty();
  record->line = by_lines ? object.line : 0;  // only line-based input can be resumed
  return sink.Add(*std::move(record));
}

std::optional<std::string> DetectPlainJson(const Source::Head& head, bool by_lines) {
  const auto layout = DetectJsonLayout(head);
  if (!layout || layout->by_lines != by_lines) return std::nullopt;
  if (layout->shape == JsonShape::kMembers) return "a JSON object whose members are the records";
  return "JSON objects with key and value";
}

}  // namespace

void ReadJson(Source& source, RecordSink& sink, const FormatOptions& options,
              const JsonDialect* dialect) {
  const auto layout = DetectJsonLayout(source.LookAhead()).value_or(JsonLayout{.by_lines = true});
  if (dialect == &kEtcdDialect && IsEtcdV2(layout.first)) return ReadEtcdV2(source, sink);
  if (options.guessed || !layout.by_lines) {
    const auto valid = ValidateFirstObject(layout, options.guessed || dialect != nullptr);
    if (!valid) return sink.Fail(layout.first.line, valid.error());
  }
  if (dialect == nullptr && (options.guessed || options.json_lines) &&
      BeginsWithIncompleteRecord(layout, source.LookAhead())) {
    return sink.Fail(layout.first.line, "the record needs a key and a value, but has only " +
                                            MemberNames(layout.first) +
                                            ". Use --format json to import these fields as keys");
  }
  DumpCheck check(sink, options.guessed, options.guessed && layout.in_array && dialect == nullptr);
  JsonStreamReader reader(
      layout.shape,
      {.on_object =
           [&](const JsonObject& object) {
             CountMarks(object, sink.marks());
             const JsonDialect* chosen =
                 dialect != nullptr ? dialect : DialectOrPlain(object, options.guessed);
             return AddObject(object, chosen, layout.by_lines, check, sink);
           },
       .on_invalid = [&](std::uint64_t line,
                         const std::string& reason) { sink.SkipInvalid(line, reason); },
       .on_reply = [&](const JsonObject& reply) { return check.OnEtcdReply(reply); }});
  while (SkipJsonBlanks(source)) {
    if (reader.Read(source, layout.by_lines)) continue;
    if (reader.failure().empty()) return;  // the sink stopped the import
    const std::string reason = DescribeJsonFailure(reader);
    // A malformed line does not affect the other lines.
    const bool skip = layout.by_lines && layout.shape == JsonShape::kObjects &&
                      !(layout.in_array && reader.truncated());
    if (!skip || (options.guessed && IsEncodingFailure(reader)))
      return sink.Fail(source.line(), reason);
    sink.SkipInvalid(source.line(), reason);
    SkipLine(source);
  }
  if (!sink.FailIfExportIsOpen("pass it through jq -c .")) check.Finish();
}

std::optional<std::string> DetectJson(const Source::Head& head, const JsonDialect& dialect) {
  const auto layout = DetectJsonLayout(head);
  if (!layout) return std::nullopt;
  if (&dialect == &kEtcdDialect && IsEtcdV2(layout->first)) return "etcd v2 JSON";
  const bool reply = layout->shape == JsonShape::kKvs && &dialect == &kEtcdDialect;
  if (!reply && !FirstMemberMatches(*layout, dialect) && DialectOf(layout->first) != &dialect) {
    return std::nullopt;
  }
  return std::string(dialect.description);
}

bool SkipJsonBlanks(Source& source) {
  while (source.Peek() >= 0 &&
         kJsonBlanks.find(static_cast<char>(source.Peek())) != std::string::npos) {
    source.Get();
  }
  return source.Peek() >= 0;
}

std::string DescribeJsonFailure(const JsonStreamReader& reader) {
  if (IsEncodingFailure(reader)) return "not UTF-8; " + std::string(kInvalidUtf8Hint);
  return (reader.truncated() ? "the JSON is incomplete, so the input may be truncated: " : "") +
         reader.failure();
}

std::optional<JsonObject> ParseObject(std::string_view text) {
  if (!text.starts_with('{')) return std::nullopt;
  std::optional<JsonObject> parsed;
  JsonStreamReader reader(JsonShape::kObjects,
                          {.on_object =
                               [&](JsonObject object) {
                                 parsed = std::move(object);
                                 return false;
                               },
                           .on_invalid = [](std::uint64_t, const std::string&) {}});
  Source source(text);
  reader.Read(source, false);
  return parsed;
}

std::optional<std::string> DecodeMember(const JsonObject& object, const std::string& name,
                                        RecordSink& sink) {
  const JsonValue* member = object.Find(name);
  if (member == nullptr || member->kind == JsonValue::Kind::kNull) return "";
  auto bytes = member->kind == JsonValue::Kind::kString
                   ? DecodeBase64(WithoutLineBreaks(member->text))
                   : std::nullopt;
  if (!bytes) {
    sink.Fail(object.line,
              "invalid base64 in \"" + name + "\", so " + std::string(kDecodedDumpAdvice));
  }
  return bytes;
}

const Format kJsonLinesFormat = {
    .name = "jsonl",
    .description = "one JSON object per line, with key and value (or key_base64, value_base64)",
    .detect = [](const Source::Head& head) { return DetectPlainJson(head, true); },
    .read =
        [](Source& source, RecordSink& sink, const FormatOptions& options) {
          ReadJson(source, sink, {.guessed = options.guessed, .json_lines = true}, nullptr);
        }};
const Format kJsonFormat = {
    .name = "json",
    .description = "an array of such objects, or one object that maps keys to values",
    .detect = [](const Source::Head& head) { return DetectPlainJson(head, false); },
    .read = [](Source& source, RecordSink& sink,
               const FormatOptions& options) { ReadJson(source, sink, options, nullptr); }};

}  // namespace quorate::tools
