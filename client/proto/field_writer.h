// Encodes a Protobuf message without the generated code, which allocates an object for each string
// and each nested message. A message is described once, by a function that lists its fields:
//
//   AppendFields(buffer, [&](auto& out) { out.Bytes(1, key); out.Number(2, index); });
//
// The function is called several times, to measure the fields and to write them.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "client/proto/field_tags.h"

namespace quorate::wire {

struct SizeSink {
  void Varint(std::uint64_t number) {
    bytes += (static_cast<std::size_t>(std::bit_width(number | 1)) + 6) / 7;
  }
  void Text(std::string_view text) { bytes += text.size(); }
  std::size_t bytes = 0;
};

// Collects short parts, because each append to a string is a call. Long ones are copied only once.
// NOLINTNEXTLINE(cppcoreguidelines-pro-type-member-init): only the used bytes are read
class StringSink {
 public:
  explicit StringSink(std::string& out) : out_(out) {}

  void Varint(std::uint64_t number) {
    if (used_ + kMaxVarintBytes > pending_.size()) Flush();
    std::size_t at = used_;
    for (; number >= 0x80; number >>= 7) pending_[at++] = static_cast<char>(number | 0x80);
    pending_[at] = static_cast<char>(number);
    used_ = at + 1;
  }
  void Text(std::string_view text) {
    if (text.size() <= pending_.size() - used_) {
      used_ += text.copy(pending_.data() + used_, text.size());
    } else {
      Flush();
      Append(text);
    }
  }
  void Flush() { Append({pending_.data(), std::exchange(used_, 0)}); }

 private:
  static constexpr std::size_t kMaxVarintBytes = 10;

  [[gnu::noinline]] void Append(std::string_view text) { out_.append(text); }

  std::string& out_;
  std::size_t used_ = 0;
  std::array<char, 128> pending_;
};

template <typename Fields>
std::size_t SizeOfFields(const Fields& fields);

// Like the generated code, Number() and Bytes() omit a field that has its default value.
template <typename Sink>
struct FieldWriter {
  void Number(int field, std::uint64_t number) {
    if (number == 0) return;
    sink.Varint(VarintTag(static_cast<std::uint64_t>(field)));
    sink.Varint(number);
  }
  void Bytes(int field, std::string_view text) {
    if (!text.empty()) PresentBytes(field, text);
  }
  // For an `optional` or repeated field, or a message that is already encoded.
  void PresentBytes(int field, std::string_view text) {
    Head(field, text.size());
    sink.Text(text);
  }
  template <typename Fields>
  void Message(int field, const Fields& fields) {
    Head(field, SizeOfFields(fields));
    fields(*this);
  }
  // The tag and the length, which `bytes` of content must follow.
  void Head(int field, std::size_t bytes) {
    sink.Varint(BytesTag(static_cast<std::uint64_t>(field)));
    sink.Varint(bytes);
  }

  Sink sink;
};

// Flattening turns the tags into constants, and measures a nested message only once.
template <typename Fields>
[[gnu::flatten]] inline std::size_t SizeOfFields(const Fields& fields) {
  FieldWriter<SizeSink> out;
  fields(out);
  return out.sink.bytes;
}

template <typename Fields>
[[gnu::flatten]] inline void AppendFields(std::string& buffer, const Fields& fields) {
  FieldWriter<StringSink> out{StringSink(buffer)};
  fields(out);
  out.sink.Flush();
}

}  // namespace quorate::wire
