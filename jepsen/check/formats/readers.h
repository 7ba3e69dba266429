// From bytes to a History: our own JSON lines, and Jepsen's events in EDN, in JSON and in its logs.
// The format is recognised by content.
//
// Reading order of this folder:
//   readers.h read_*.cc                   format detection, and one reader per format
//   byte_stream.h json_scanner.h edn.h    input and tokenizers
//   events.h nemesis_events.h pairing.h   from Jepsen events to operations
//   event_order.h                         the order of events whose times go back
//   log_line.h                            the event in a line of a log
//   model_operations.h                    the operations that each model supports
//   convert.h                             conversion to our own format
#pragma once

#include <optional>
#include <string>
#include <variant>

#include "jepsen/check/formats/byte_stream.h"
#include "jepsen/check/formats/edn.h"
#include "jepsen/check/history/history.h"

namespace quorate::check {

struct ReadError {
  enum class Kind { kCannotOpen, kEmpty, kMalformed };
  Kind kind = Kind::kMalformed;
  std::string file;
  std::uint64_t line = 0;  // 0: of the file as a whole
  std::string message;     // what was expected

  // "file:line: message"
  std::string Show() const;
};

struct ReadOptions {
  std::uint64_t max_operations = 100'000'000;
  // Replaces what the file says.
  Model model = Model::kUnknown;
  // "nil", a number or text; absent: what is usual for the format (0 for registers in EDN).
  std::optional<std::string> initial;
  // A read of nil found the object absent. Registers then start absent, unless `initial` is set.
  bool nil_is_absent = false;
};

using ReadResult = std::variant<History, ReadError>;

ReadResult ReadFile(const std::string& path, const ReadOptions& options);
// `name` is for messages.
ReadResult ReadStream(ByteStream& stream, const std::string& name, const ReadOptions& options);

// One format each; what they return is not checked as a whole yet.
ReadResult ReadQuorate(ByteStream& stream, const ReadOptions& options);
ReadResult ReadEdn(ByteStream& stream, const ReadOptions& options, EdnReader::Syntax syntax);
ReadResult ReadLog(ByteStream& stream, const ReadOptions& options);

inline ReadError Malformed(std::uint64_t line, std::string message) {
  return {ReadError::Kind::kMalformed, {}, line, std::move(message)};
}

inline ReadError TooMany(std::uint64_t line, const ReadOptions& options) {
  return Malformed(line, "more than " + std::to_string(options.max_operations) +
                             " operations: raise --max-operations");
}

}  // namespace quorate::check
