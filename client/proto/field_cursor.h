// Reads an encoded Protobuf message without the generated code, and without copying it.
#pragma once

#include <cstdint>
#include <string_view>

#include "client/proto/field_tags.h"

namespace quorate::wire {

// Steps through the fields of a message, which must outlive the cursor. It is inline because the
// state machine uses it for every log entry.
class FieldCursor {
 public:
  explicit FieldCursor(std::string_view message) : rest_(message) {}

  // Moves to the next field. Returns false at the end of the message, or at a field that it cannot
  // read. Do not call it again after that.
  bool Next() {
    if (rest_.empty()) return false;
    intact_ = TakeNumber(tag_) && tag_ >= VarintTag(1) && TakeValue();
    return intact_;
  }
  // False if Next() stopped at a malformed field or at a group. Protobuf's own parser skips groups,
  // so it may still accept the message.
  bool intact() const { return intact_; }

  std::uint64_t tag() const { return tag_; }
  // The value of a varint field, or the size of a length-delimited one.
  std::uint64_t number() const { return number_; }
  // The contents of a length-delimited or fixed-size field.
  std::string_view bytes() const { return bytes_; }

 private:
  bool TakeValue() {
    switch (WireTypeOf(tag_)) {
      case WireType::kVarint:
        return TakeNumber(number_);
      case WireType::kBytes:
        return TakeNumber(number_) && TakeBytes(number_);
      case WireType::kFixed64:
        return TakeBytes(sizeof(std::uint64_t));
      case WireType::kFixed32:
        return TakeBytes(sizeof(std::uint32_t));
    }
    return false;
  }
  bool TakeNumber(std::uint64_t& number) {
    number = 0;
    for (int shift = 0; shift < 64 && !rest_.empty(); shift += 7) {
      const auto byte = static_cast<std::uint8_t>(rest_.front());
      rest_.remove_prefix(1);
      number |= std::uint64_t{byte & 0x7fU} << shift;
      if (byte < 0x80) return true;
    }
    return false;
  }
  bool TakeBytes(std::uint64_t size) {
    if (size > rest_.size()) return false;
    bytes_ = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return true;
  }

  std::string_view rest_;
  bool intact_ = true;
  std::uint64_t tag_ = 0;
  std::uint64_t number_ = 0;
  std::string_view bytes_;
};

}  // namespace quorate::wire
