// Parses JSON of any size one object at a time, in constant memory.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "tools/import/source.h"

namespace quorate::tools {

struct JsonValue {
  enum class Kind { kNull, kString, kOther };
  Kind kind = Kind::kNull;
  std::string text{};  // the content of a string, or the JSON text of any other value
  std::string name{};  // of a record's member, in its original case

  // Returns nullopt unless all of the text is a number.
  std::optional<double> AsNumber() const;
};

// A parsed object that has not been converted to a record yet.
struct JsonObject {
  std::map<std::string, JsonValue> members{};  // by lower-case name
  std::uint64_t line = 0;
  bool too_large = false;  // a size limit was exceeded, so members may be incomplete
  std::string ending{};    // its last bytes as they were written, if it is on one line

  // Returns null if there is no such member.
  const JsonValue* Find(const std::string& name) const;
  bool Has(const std::string& name) const { return members.contains(name); }
  // Returns "" if the member is missing or null.
  std::string_view Text(const std::string& name) const;
  // Returns 0 if the member is missing or is not a number.
  std::int64_t Number(const std::string& name) const;
};

// Where the records are in the input.
enum class JsonShape {
  kObjects,  // a sequence or an array of objects
  kMembers,  // one object, each member of which is delivered as {"key": name, "value": value}
  kKvs,      // etcd responses, with the objects in the array "kvs"
};

class JsonStreamReader {
 public:
  struct Handlers {
    std::function<bool(JsonObject)> on_object;  // returns false to stop
    // Called for a value that is not an object.
    std::function<void(std::uint64_t line, const std::string&)> on_invalid;
    // Called at the end of each etcd response, with the start of its members other than "kvs".
    std::function<bool(const JsonObject&)> on_reply = [](const JsonObject&) { return true; };
  };

  JsonStreamReader(JsonShape shape, Handlers handlers);
  ~JsonStreamReader();

  // Reads one JSON text, which must end on the current line if `one_line` is set. `source` must not
  // be at its end, and is left after the text. Returns false on a parse error, or if a handler
  // stopped it.
  bool Read(Source& source, bool one_line);
  // The error of the last Read(), or empty.
  const std::string& failure() const;
  // Whether the last Read() failed at the end of the input or line.
  bool truncated() const;

  // The incomplete object, and the name of the current member, where the last Read() stopped.
  const JsonObject& unfinished() const;
  const std::string& unfinished_member() const;
  bool in_array() const;

 private:
  class Events;
  std::unique_ptr<Events> events_;
};

}  // namespace quorate::tools
