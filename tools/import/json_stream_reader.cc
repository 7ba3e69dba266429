#include "tools/import/json_stream_reader.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstring>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "base/json_text.h"
#include "tools/import/json_input.h"
#include "tools/import/text.h"

namespace quorate::tools {
namespace {

using AnyJson = nlohmann::json;

// Enough for any valid value in base64.
constexpr std::size_t kMaxMemberBytes = std::size_t{2} << 20;
constexpr std::size_t kMaxMembers = 100;
constexpr std::size_t kMaxReplyMemberBytes = 100;
constexpr int kMaxDepth = 1000;

}  // namespace

const JsonValue* JsonObject::Find(const std::string& name) const {
  const auto found = members.find(name);
  return found == members.end() ? nullptr : &found->second;
}

std::string_view JsonObject::Text(const std::string& name) const {
  const JsonValue* value = Find(name);
  return value == nullptr || value->kind == JsonValue::Kind::kNull ? std::string_view()
                                                                   : value->text;
}

std::int64_t JsonObject::Number(const std::string& name) const {
  const JsonValue* value = Find(name);
  std::int64_t number = 0;
  if (value != nullptr) {
    std::from_chars(value->text.data(), value->text.data() + value->text.size(), number);
  }
  return number;
}

std::optional<double> JsonValue::AsNumber() const {
  double number = 0;
  const char* end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, number);
  if (parsed.ec != std::errc() || parsed.ptr != end || !std::isfinite(number)) return std::nullopt;
  return number;
}

// The SAX handler for nlohmann's parser, which dictates the lower-case method names. Returning
// false stops the parser.
class JsonStreamReader::Events {
 public:
  Events(JsonShape shape, Handlers handlers) : shape_(shape), handlers_(std::move(handlers)) {}

  bool null() { return Add({JsonValue::Kind::kNull, "null"}); }
  bool boolean(bool value) { return Add({JsonValue::Kind::kOther, value ? "true" : "false"}); }
  bool number_integer(std::int64_t value) {
    return Add({JsonValue::Kind::kOther, std::to_string(value)});
  }
  bool number_unsigned(std::uint64_t value) {
    return Add({JsonValue::Kind::kOther, std::to_string(value)});
  }
  bool number_float(double, const std::string& text) {
    return Add({JsonValue::Kind::kOther, text});
  }
  bool string(std::string& text) { return Add({JsonValue::Kind::kString, input_.Take(text)}); }
  bool binary(AnyJson::binary_t&) { return false; }

  bool start_object(std::size_t) {
    if (nested_ > 0 || InObject()) return Open('{');
    const bool reply = shape_ == JsonShape::kKvs && places_.back() == Place::kTop;
    if (shape_ == JsonShape::kMembers && ++top_objects_ > 1) {
      return Fail(
          "found a second object after importing the members of the first as records. If each "
          "object is one record, select its fields with jq -c '{key: .NAME, value: .NAME}'");
    }
    places_.push_back(reply ? Place::kReply : Place::kObject);
    object_ = {.line = source_->line()};
    object_bytes_ = 0;
    return true;
  }
  bool key(std::string& name) {
    if (nested_ > 0) {
      Append(JsonText(AnyJson(input_.Take(name))) + ":");
    } else {
      name_ = input_.Take(name);
    }
    return true;
  }
  bool end_object() {
    if (nested_ > 0) return Close('}');
    const Place place = Leave();
    if (place == Place::kReply) return handlers_.on_reply(std::exchange(reply_, {}));
    if (object_.line == source_->line()) object_.ending = input_.recent();
    return shape_ == JsonShape::kMembers || handlers_.on_object(std::exchange(object_, {}));
  }
  bool start_array(std::size_t) {
    const bool kvs = places_.back() == Place::kReply && name_ == "kvs";
    if (nested_ > 0 || (places_.back() != Place::kTop && !kvs)) return Open('[');
    places_.push_back(Place::kArray);
    return true;
  }
  bool end_array() {
    if (nested_ > 0) return Close(']');
    Leave();
    return true;
  }
  bool parse_error(std::size_t, const std::string&, const nlohmann::detail::exception& error) {
    const char* what = error.what();  // "[json.exception...] parse error at line 1, column 2: ..."
    const char* column = std::strstr(what, ", column ");
    const char* reason = column == nullptr ? nullptr : std::strstr(column, ": ");
    return Fail(input_.RestoreExcerpt(reason == nullptr ? what : reason + 2));
  }

  bool Read(Source& source, bool one_line) {
    source_ = &source;
    failure_.clear();
    input_.Start(source, one_line);
    const bool read = AnyJson::sax_parse(JsonInputIterator(input_), JsonInputIterator(), this,
                                         AnyJson::input_format_t::json, one_line);
    if (input_.too_long()) failure_ = "a string is unterminated or larger than 10 MiB";
    truncated_ = !read && input_.AtEnd() && !input_.too_long();
    return read;
  }
  void Reset() {
    places_ = {Place::kTop};
    nested_ = 0;
    text_.clear();
  }

  const std::string& failure() const { return failure_; }
  bool truncated() const { return truncated_; }
  const JsonObject& object() const { return object_; }
  const std::string& name() const { return name_; }
  bool in_array() const { return places_.size() > 1 && places_[1] == Place::kArray; }

 private:
  enum class Place { kTop, kArray, kReply, kObject };

  bool InObject() const {
    return places_.back() == Place::kObject || places_.back() == Place::kReply;
  }
  Place Leave() {
    const Place place = places_.back();
    places_.pop_back();
    return place;
  }
  bool Fail(const std::string& reason) {
    failure_ = reason;
    return false;
  }

  // Appends to the JSON text of a nested array or object.
  void Append(std::string_view part) {
    if (text_.size() > kMaxMemberBytes) return;
    constexpr std::string_view kNoCommaAfter = "{[:";
    if (!text_.empty() && kNoCommaAfter.find(text_.back()) == std::string_view::npos) text_ += ',';
    text_ += part;
  }
  bool Open(char bracket) {
    Append(std::string_view(&bracket, 1));
    return ++nested_ <= kMaxDepth || Fail("the JSON is nested more than 1000 levels deep");
  }
  bool Close(char bracket) {
    if (text_.size() <= kMaxMemberBytes) text_ += bracket;
    return --nested_ > 0 || Add({JsonValue::Kind::kOther, std::exchange(text_, {})});
  }

  // Handles a complete value.
  bool Add(JsonValue value) {
    if (nested_ > 0) {
      Append(value.kind == JsonValue::Kind::kString ? JsonText(AnyJson(value.text)) : value.text);
      return true;
    }
    if (!InObject()) {
      handlers_.on_invalid(source_->line(), "not a JSON object");
      return true;
    }
    if (places_.back() == Place::kReply) {
      value.text.resize(std::min(value.text.size(), kMaxReplyMemberBytes));
      if (reply_.members.size() < kMaxMembers) {
        reply_.members[AsciiLowerCase(std::move(name_))] = std::move(value);
      }
      return true;
    }
    if (shape_ == JsonShape::kMembers) {
      JsonObject record = {.line = source_->line(),
                           .too_large = value.text.size() > kMaxMemberBytes};
      record.members["key"] = {JsonValue::Kind::kString, std::exchange(name_, {})};
      record.members["value"] = std::move(value);
      return handlers_.on_object(std::move(record));
    }
    object_bytes_ += value.text.size();
    object_.too_large = object_.too_large || object_bytes_ > 2 * kMaxMemberBytes ||
                        object_.members.size() == kMaxMembers;
    if (!object_.too_large) {
      value.name = name_;
      object_.members[AsciiLowerCase(std::move(name_))] = std::move(value);
    }
    return true;
  }

  JsonShape shape_;
  Handlers handlers_;
  Source* source_ = nullptr;
  JsonInput input_;
  std::vector<Place> places_{Place::kTop};
  int nested_ = 0;  // brackets open inside a value
  std::string text_;
  std::string name_;
  JsonObject object_;
  JsonObject reply_;
  std::size_t object_bytes_ = 0;
  int top_objects_ = 0;
  std::string failure_;
  bool truncated_ = false;
};

JsonStreamReader::JsonStreamReader(JsonShape shape, Handlers handlers)
    : events_(std::make_unique<Events>(shape, std::move(handlers))) {}

JsonStreamReader::~JsonStreamReader() = default;

bool JsonStreamReader::Read(Source& source, bool one_line) {
  events_->Reset();
  return events_->Read(source, one_line);
}

const std::string& JsonStreamReader::failure() const {
  return events_->failure();
}

bool JsonStreamReader::truncated() const {
  return events_->truncated();
}

const JsonObject& JsonStreamReader::unfinished() const {
  return events_->object();
}

const std::string& JsonStreamReader::unfinished_member() const {
  return events_->name();
}

bool JsonStreamReader::in_array() const {
  return events_->in_array();
}

}  // namespace quorate::tools
