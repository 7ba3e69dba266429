// tools/import: `quorate import` loads records from files and from other stores. Reading order:
//
//   import.cc      the command
//   source.h       the input, decoded to UTF-8
//   format.h       the table of formats
//   detection.h    chooses the format from the file's name and first lines
//   record_sink.h  receives the parsed records and counts the skipped ones
//   export_marks.h tells a complete export from a truncated one
//   extra_fields.h the fields and columns besides key and value (ttl.h parses those of expiry)
//   lines.cc       the output of `scan` and `export`: key, tab, value, with escapes
//   lines_marks.h  the marks of that format, which show how a tool has saved the file
//   csv.cc         CSV and TSV (csv_reader.h splits the rows)
//   debian.cc      Debian package indexes
//   env.cc, properties.cc          .env files and Java properties
//   json.h         JSON (json_stream_reader.h parses it in constant memory)
//   json_input.h   the bytes that the JSON parser sees
//   json_plain.cc, etcd.cc, consul.cc, redis.cc   the JSON dialects
//   etcd_v2.cc     the directory trees of etcd's v2 API
//   dump_check.h   rejects dumps that parse, but are incomplete or ambiguous
//   base64_evidence.h   tells base64 from text that is valid base64 by chance
//   report.h       the final summary and the exit code
//
// All parsing happens on one thread. None of these classes is thread-safe.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "tools/import/record_sink.h"
#include "tools/import/source.h"

namespace quorate::tools {

struct FormatOptions {
  char separator = '\0';  // for CSV, '\0' to detect it
  // The format was detected, not given by the user. Ambiguous input then stops the import with an
  // error that names both interpretations.
  bool guessed = false;
  bool json_lines = false;  // the format is jsonl
};

struct Format {
  std::string_view name;         // the value of --format
  std::string_view description;  // for the help text
  // Returns a description of the input if its beginning has this format, and nullopt otherwise.
  // Null for the formats that DetectFormat() recognises itself.
  std::optional<std::string> (*detect)(const Source::Head& head);
  void (*read)(Source& source, RecordSink& sink, const FormatOptions& options);
};

// All formats, in the order in which detection tries them.
std::span<const Format> Formats();
// Returns null for an unknown name.
const Format* FindFormat(std::string_view name);
// Recognises well-known files that cannot be imported, such as Redis and etcd snapshots. Returns
// what the file is and how to convert it, phrased to follow the file name.
std::optional<std::string> DescribeUnsupportedFormat(std::string_view head);

// Whether the input may be the output of `scan`: its keys are sorted, and not all of them are
// quoted.
bool LooksLikeScanOutput(const Source::Head& head);
// Whether the input is valid as CSV with this separator.
bool IsTableWith(const Source::Head& head, std::string_view separator);

extern const Format kDebianFormat;
extern const Format kEnvFormat;
extern const Format kPropertiesFormat;
extern const Format kLinesFormat;
extern const Format kTsvFormat;
extern const Format kCsvFormat;
extern const Format kEtcdFormat;
extern const Format kConsulFormat;
extern const Format kRedisFormat;
extern const Format kJsonFormat;
extern const Format kJsonLinesFormat;

}  // namespace quorate::tools
