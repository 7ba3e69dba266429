#include "src/http_api/parsing/json_body.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <set>

#include "src/format/arguments.h"
#include "src/format/base64.h"

namespace quorate::http_api {
namespace {

// Far more than the largest valid transaction has. A tree of a million values would take tens of
// megabytes, and stall the port.
constexpr std::size_t kMaxJsonValues = 65'536;

// A SAX handler that stops at a duplicate field, of which the parser would silently keep the last,
// or after too many values.
// The parser dictates the method names. A parser callback would take quadratic time.
class BodyChecker {
 public:
  bool start_object(std::size_t) {
    names_.emplace_back();
    return CountValue();
  }
  bool key(std::string& name) {
    if (!names_.back().insert(name).second) found_ = name;
    return !found_;
  }
  bool end_object() {
    names_.pop_back();
    return true;
  }
  bool null() { return CountValue(); }
  bool boolean(bool) { return CountValue(); }
  bool number_integer(std::int64_t) { return CountValue(); }
  bool number_unsigned(std::uint64_t) { return CountValue(); }
  bool number_float(double, const std::string&) { return CountValue(); }
  bool string(std::string&) { return CountValue(); }
  static bool binary(Input::binary_t&) { return true; }
  bool start_array(std::size_t) { return CountValue(); }
  static bool end_array() { return true; }
  static bool parse_error(std::size_t, const std::string&, const Input::exception&) {
    return false;
  }

  const std::optional<std::string>& found() const { return found_; }
  bool too_large() const { return values_ > kMaxJsonValues; }

 private:
  bool CountValue() { return ++values_ <= kMaxJsonValues; }

  std::size_t values_ = 0;
  std::vector<std::set<std::string>> names_;
  std::optional<std::string> found_;
};

}  // namespace

std::unexpected<std::string> ParseFailure(std::string what) {
  return std::unexpected(std::move(what));
}

Parsed<Input> ParseBody(std::string_view text) {
  BodyChecker checker;
  Input::sax_parse(text, &checker);
  if (checker.too_large()) {
    return ParseFailure("the body has more than " + std::to_string(kMaxJsonValues) +
                        " JSON values");
  }
  if (const auto& name = checker.found()) {
    return ParseFailure("an object contains the field " + Quoted(*name) + " twice");
  }
  Input body = Input::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!body.is_object()) return ParseFailure("the body must be a JSON object");
  return Parsed<Input>(std::in_place, std::move(body));
}

Validation<> ValidateFieldNames(const Input& object, const std::vector<std::string_view>& known) {
  for (const auto& [name, value] : object.items()) {
    if (std::ranges::find(known, name) == known.end()) {
      return ParseFailure("has the unknown field " + Quoted(name));
    }
  }
  return {};
}

std::size_t CountFields(const Input& object, std::initializer_list<const char*> names) {
  return static_cast<std::size_t>(
      std::ranges::count_if(names, [&](const char* name) { return object.contains(name); }));
}

Parsed<std::string> BytesIn(const Input& object, const std::string& name) {
  const auto text = object.find(name);
  const auto encoded = object.find(name + "_base64");
  const bool has_encoded = encoded != object.end() && encoded->is_string();
  if (text != object.end() && text->is_string()) {
    std::string bytes = text->get<std::string>();
    // Some JSON libraries write an unused field as an empty string.
    const std::string other = has_encoded ? encoded->get<std::string>() : "";
    if (!other.empty() && DecodeBase64(other) != bytes) {
      return ParseFailure("has different bytes in " + name + " and " + name + "_base64");
    }
    return bytes;
  }
  if (has_encoded) {
    if (auto bytes = DecodeBase64(encoded->get<std::string>())) return *std::move(bytes);
  }
  return ParseFailure("needs a string in " + name + " or base64 in " + name + "_base64");
}

Parsed<std::int64_t> NumberIn(const Input& object, const std::string& name) {
  const auto number = object.find(name);
  const bool is_integer = number != object.end() && number->is_number_integer();
  constexpr std::uint64_t kMaxNumber = std::numeric_limits<std::int64_t>::max();
  if (is_integer && !(number->is_number_unsigned() && number->get<std::uint64_t>() > kMaxNumber)) {
    return number->get<std::int64_t>();
  }
  return ParseFailure("needs a 64-bit integer in " + name);
}

std::uint64_t FieldReader::Natural(const std::string& name) {
  const auto field = object_.find(name);
  if (field == object_.end()) return 0;
  if (field->is_number_unsigned()) return field->get<std::uint64_t>();
  Fail("needs a non-negative 64-bit integer in " + name);
  return 0;
}

bool FieldReader::Flag(const std::string& name) {
  const auto field = object_.find(name);
  if (field == object_.end()) return false;
  if (field->is_boolean()) return field->get<bool>();
  Fail("needs true or false in " + name);
  return false;
}

std::uint64_t FieldReader::LeaseId(const std::string& name) {
  return NumberOrText(name, ParseLeaseIdOrZero);
}

std::uint64_t FieldReader::Revision(const std::string& name) {
  const std::uint64_t revision = NumberOrText(name, ParseRevision);
  if (revision == 0 && object_.contains(name)) Fail("needs a positive revision in " + name);
  return revision;
}

void FieldReader::Fail(const std::string& error) {
  if (error_.empty()) error_ = error;
}

std::uint64_t FieldReader::NumberOrText(const std::string& name,
                                        Parsed<std::uint64_t> (*parse)(std::string_view)) {
  const auto field = object_.find(name);
  if (field == object_.end() || !field->is_string()) return Natural(name);
  const Parsed<std::uint64_t> number = parse(field->get<std::string>());
  if (!number) Fail("has an invalid " + name + ": " + number.error());
  return number.value_or(0);
}

}  // namespace quorate::http_api
