// Code that all JSON formats share. The formats differ only in the members of their objects.
#pragma once

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

#include "tools/import/format.h"
#include "tools/import/json_stream_reader.h"

namespace quorate::tools {

// How one program represents a record as a JSON object.
struct JsonDialect {
  std::string_view description;  // "the JSON of etcd"
  bool (*matches)(const JsonObject& object);
  // Returns nullopt if the object is skipped, after reporting the reason to `sink`.
  std::optional<Record> (*convert)(const JsonObject& object, RecordSink& sink);
  // For inputs in which one object has a member for each key. Takes such a member as {"key": ...,
  // "value": ...} and returns the object for `convert`, or nullopt if the member is not of this
  // dialect. Null if the dialect has no such form.
  std::optional<JsonObject> (*from_member)(const JsonObject& member) = nullptr;
};

extern const JsonDialect kEtcdDialect;
extern const JsonDialect kConsulDialect;
extern const JsonDialect kRedisDialect;
extern const JsonDialect kPlainDialect;

inline constexpr std::string_view kDecodedDumpAdvice =
    "the dump may already be decoded: import the original dump, or keep only the key and value "
    "fields of each record and use --format json";

// Reads all records. If `dialect` is null, the dialect is detected for each object.
void ReadJson(Source& source, RecordSink& sink, const FormatOptions& options,
              const JsonDialect* dialect);
// Returns the dialect's description if the first object is of `dialect`.
std::optional<std::string> DetectJson(const Source::Head& head, const JsonDialect& dialect);

// Converts the plain fields key and value, or their base64 forms, like JsonDialect::convert.
std::optional<Record> ConvertKeyAndValue(const JsonObject& object, RecordSink& sink);
// Calls ApplyExtraFields() for the members other than key, value and those that the dialect
// `reads`.
bool ApplyOtherMembers(const JsonObject& object, std::initializer_list<std::string_view> reads,
                       Record& record, RecordSink& sink);

// Whether the object is a response of etcd's v2 API, or a directory in one.
bool IsEtcdV2(const JsonObject& object);
void ReadEtcdV2(Source& source, RecordSink& sink);

// Returns false at the end of the input.
bool SkipJsonBlanks(Source& source);
// Explains why the reader's last Read() failed.
std::string DescribeJsonFailure(const JsonStreamReader& reader);
// Returns nullopt if `text` is not a JSON object.
std::optional<JsonObject> ParseObject(std::string_view text);
// Decodes a base64 member. A missing or null member yields an empty string. Anything but base64
// yields nullopt and stops the import, because the other records may be valid only by chance.
std::optional<std::string> DecodeMember(const JsonObject& object, const std::string& name,
                                        RecordSink& sink);

}  // namespace quorate::tools
