#include "src/etcd_api/json/json_reader.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "base/varint.h"
#include "src/format/base64.h"

namespace quorate::etcd_api::json {
namespace {

// Accepts both alphabets, with or without padding. Like etcd, it ignores line breaks and the unused
// bits of the last digit.
std::optional<std::string> DecodeAnyBase64(std::string& text) {
  std::erase_if(text, [](char c) { return c == '\n' || c == '\r'; });
  for (char& c : text) c = c == '-' ? '+' : c == '_' ? '/' : c;
  if (text.size() % 4 == 0) {
    for (int i = 0; i < 2 && text.ends_with('='); ++i) text.pop_back();
  }
  const std::size_t digits = text.size();
  if (digits % 4 == 1 || text.ends_with('=')) return std::nullopt;
  text.resize((digits + 3) / 4 * 4, 'A');
  std::optional<std::string> bytes = DecodeBase64(text);
  if (bytes) bytes->resize(digits * 3 / 4);
  return bytes;
}

std::string_view DescribeKind(FieldKind kind) {
  switch (kind) {
    case FieldKind::kBool:
      return "true or false";
    case FieldKind::kUint32:
      return "an unsigned 32-bit integer";
    case FieldKind::kInt64:
      return "a signed 64-bit integer";
    case FieldKind::kUint64:
      return "an unsigned 64-bit integer";
    case FieldKind::kEnum:
      return "the name or the number of an enum value";
    case FieldKind::kString:
      return "a string";
    case FieldKind::kBytes:
      return "a base64 string";
    case FieldKind::kMessage:
      break;
  }
  return "an object";
}

// Advances the caller's pointer, because the parser does not report where a value ends.
struct TrackingIterator {
  using iterator_category = std::input_iterator_tag;
  using value_type = char;
  using difference_type = std::ptrdiff_t;
  using pointer = const char*;
  using reference = const char&;

  reference operator*() const { return **position; }
  TrackingIterator& operator++() { return ++*position, *this; }
  bool operator==(const TrackingIterator& other) const { return *position == *other.position; }

  const char** position;
};

// Receives the parser's events. A handler returns false to stop the parser.
class MessageEncoder {
 public:
  explicit MessageEncoder(const MessageType& type) : root_(type) {}

  std::string& message() { return message_; }
  const std::string& error() const { return error_; }

  bool null() { return objects_.empty() || Ignores() || Top().array == Array::kNone || Mismatch(); }
  bool boolean(bool value) {
    return Ignores() || (Expects(FieldKind::kBool) ? Add(value ? 1 : 0) : Mismatch());
  }
  bool number_integer(std::int64_t value) {
    if (value >= 0) return number_unsigned(static_cast<std::uint64_t>(value));
    const bool fits =
        Expects(FieldKind::kInt64) || (Expects(FieldKind::kEnum) && value >= INT32_MIN);
    return Ignores() || (fits ? Add(static_cast<std::uint64_t>(value)) : Mismatch());
  }
  bool number_unsigned(std::uint64_t value) {
    if (Ignores()) return true;
    if (!objects_.empty() && Top().array == Array::kBytes && value <= UINT8_MAX) {
      byte_array_ += static_cast<char>(value);
      return true;
    }
    const bool fits = Expects(FieldKind::kUint64) ||
                      (Expects(FieldKind::kInt64) && value <= INT64_MAX) ||
                      (Expects(FieldKind::kEnum) && value <= INT32_MAX);
    return fits ? Add(value) : Mismatch();
  }
  // A number such as 5.1e+14 may have been rounded, so it is not accepted as an integer.
  bool number_float(double /*value*/, const std::string& /*text*/) {
    return Ignores() || Mismatch();
  }
  bool string(std::string& text) {
    if (Ignores()) return true;
    if (Expects(FieldKind::kString)) return AddBytes(text);
    if (Expects(FieldKind::kInt64)) return AddDecimal<std::int64_t>(text);
    if (Expects(FieldKind::kUint64)) return AddDecimal<std::uint64_t>(text);
    if (Expects(FieldKind::kEnum)) return AddEnumName(text);
    if (!Expects(FieldKind::kBytes)) return Mismatch();
    const std::optional<std::string> bytes = DecodeAnyBase64(text);
    return bytes ? AddBytes(*bytes) : Mismatch();
  }
  bool binary(nlohmann::json::binary_t& /*bytes*/) { return Mismatch(); }

  bool start_object(std::size_t /*size*/) {
    if (!Descend()) return false;
    if (Ignores()) return ++ignored_depth_, true;
    if (!objects_.empty() && !Expects(FieldKind::kMessage)) return Mismatch();
    if (!objects_.empty() && Top().array == Array::kNone && !MarkSeen()) return false;
    objects_.push_back({objects_.empty() ? &root_ : Top().field->message});
    return true;
  }
  bool key(std::string& name) {
    if (ignored_depth_ == 0) Top().field = Top().type->Find(name);
    return true;
  }
  bool end_object() {
    --depth_;
    if (ignored_depth_ > 0) return --ignored_depth_, true;
    message_ = std::move(Top().encoded);
    objects_.pop_back();
    return objects_.empty() || AddBytes(message_);
  }

  bool start_array(std::size_t /*size*/) {
    if (!Descend()) return false;
    if (Ignores()) return ++ignored_depth_, true;
    if (objects_.empty() || Top().array != Array::kNone) return Mismatch();
    if (!Top().field->repeated && !Expects(FieldKind::kBytes)) return Mismatch();
    Top().array = Top().field->repeated ? Array::kElements : Array::kBytes;
    return MarkSeen();
  }
  bool end_array() {
    --depth_;
    if (ignored_depth_ > 0) return --ignored_depth_, true;
    const Array ended = std::exchange(Top().array, Array::kNone);
    return ended == Array::kElements || AddBytes(std::exchange(byte_array_, {}));
  }

  // The library's own message would quote input of any length.
  bool parse_error(std::size_t position, const std::string& /*token*/,
                   const nlohmann::json::exception& /*error*/) {
    return Fail("the request is not valid JSON at byte " + std::to_string(position));
  }

 private:
  // etcd also accepts an array of numbers for a field of bytes.
  enum class Array : std::uint8_t { kNone, kElements, kBytes };

  struct OpenObject {
    const MessageType* type;
    const Field* field = nullptr;  // of the last key; null if it is unknown
    Array array = Array::kNone;    // the open array of that field
    std::uint64_t seen = 0;        // one bit for each field that has had an object or an array
    std::string encoded{};
  };

  OpenObject& Top() { return objects_.back(); }
  bool Ignores() { return !objects_.empty() && Top().field == nullptr; }
  bool Expects(FieldKind kind) {
    return !objects_.empty() && !Ignores() && Top().field->kind == kind &&
           Top().array == (Top().field->repeated ? Array::kElements : Array::kNone);
  }

  bool Descend() {
    return ++depth_ <= kMaxJsonDepth ||
           Fail("the request has more than " + std::to_string(kMaxJsonDepth) + " levels of JSON");
  }
  // Protobuf would merge the two values, whereas JSON parsers keep the last one.
  bool MarkSeen() {
    const std::uint64_t bit = std::uint64_t{1} << (Top().field - Top().type->fields.data());
    const bool first = (Top().seen & bit) == 0;
    Top().seen |= bit;
    return first || Fail("the field " + Quoted(Top().field->name) + " appears twice");
  }

  // Zeros are encoded too, since they select a member of a oneof.
  bool Add(std::uint64_t value) {
    storage::AppendVarint(Top().encoded, Top().field->tag());
    storage::AppendVarint(Top().encoded, value);
    return true;
  }
  bool AddBytes(std::string_view bytes) {
    Add(bytes.size());
    Top().encoded += bytes;
    return true;
  }
  template <typename Integer>
  bool AddDecimal(std::string_view text) {
    const std::optional<Integer> value = ParseNumber<Integer>(Trimmed(text));
    return value ? Add(static_cast<std::uint64_t>(*value)) : Mismatch();
  }
  bool AddEnumName(std::string_view name) {
    const std::vector<EnumValue>& values = *Top().field->values;
    const auto found = std::ranges::find(values, name, &EnumValue::name);
    return found != values.end() ? Add(found->number) : Mismatch();
  }

  bool Mismatch() {
    if (objects_.empty()) return Fail("the request must be a JSON object");
    const Field& field = *Top().field;
    return Fail("the field " + Quoted(field.name) + " must be " +
                (field.repeated ? "an array in which each element is " : "") +
                std::string(DescribeKind(field.kind)));
  }
  bool Fail(std::string message) {
    error_ = std::move(message);
    return false;
  }

  const MessageType& root_;
  std::vector<OpenObject> objects_;
  std::size_t depth_ = 0;
  std::size_t ignored_depth_ = 0;  // within the value of an unknown field
  std::string byte_array_;
  std::string message_;  // the last object that was closed
  std::string error_;
};

}  // namespace

Parsed<std::string> ReadJsonMessage(const MessageType& type, std::string_view& text) {
  const char* position = text.data();
  const char* end = text.data() + text.size();
  MessageEncoder encoder(type);
  if (!nlohmann::json::sax_parse(TrackingIterator{&position}, TrackingIterator{&end}, &encoder,
                                 nlohmann::json::input_format_t::json, /*strict=*/false)) {
    return std::unexpected(encoder.error());
  }
  text = std::string_view(position, end);
  return std::move(encoder.message());
}

}  // namespace quorate::etcd_api::json
