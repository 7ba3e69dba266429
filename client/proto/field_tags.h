// The tags that precede the fields of an encoded Protobuf message, for the few messages that are
// encoded and decoded without the generated code.
#pragma once

#include <cstdint>

namespace quorate::wire {

enum class WireType : std::uint8_t { kVarint = 0, kFixed64 = 1, kBytes = 2, kFixed32 = 5 };

constexpr WireType WireTypeOf(std::uint64_t tag) {
  return static_cast<WireType>(tag & 7);
}
constexpr std::uint64_t FieldNumberOf(std::uint64_t tag) {
  return tag >> 3;
}
constexpr std::uint64_t VarintTag(std::uint64_t field) {
  return field << 3 | static_cast<std::uint64_t>(WireType::kVarint);
}
constexpr std::uint64_t Fixed64Tag(std::uint64_t field) {
  return field << 3 | static_cast<std::uint64_t>(WireType::kFixed64);
}
constexpr std::uint64_t BytesTag(std::uint64_t field) {
  return field << 3 | static_cast<std::uint64_t>(WireType::kBytes);
}

}  // namespace quorate::wire
