// The input of the JSON library's parser.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <iterator>
#include <string>
#include <string_view>

#include "tools/import/export_marks.h"
#include "tools/import/source.h"

namespace quorate::tools {

// The parser buffers each string completely, so an oversized string ends the input.
//
// The parser is also slow for each byte of a string. This class therefore decodes the strings that
// are valid, completely buffered and free of \u escapes, and shows the parser "" in their place.
// All other strings, and so all errors, are left to the parser.
class JsonInput {
 public:
  // With `one_line`, the input ends with the current line.
  void Start(Source& source, bool one_line);

  bool AtEnd() {
    const int byte = source_->Peek();
    return byte < 0 || too_long() || (one_line_ && byte == '\n');
  }
  char Current() {
    if (in_string_ && token_bytes_ == 0) DecodeString();
    return static_cast<char>(source_->Peek());
  }
  void Advance() {
    const int byte = source_->Get();
    ++token_bytes_;
    recent_[advanced_++ % recent_.size()] = static_cast<char>(byte);
    if (byte == '"' && !escaped_) {
      token_bytes_ = 0;
      in_string_ = !in_string_;
    }
    escaped_ = byte == '\\' && !escaped_;
  }
  // The last bytes that the parser has read, as many as a mark of an export can have.
  std::string recent() const;
  bool too_long() const { return token_bytes_ > kMaxTokenBytes; }

  // Returns the content of the string that the parser has just reported as `parsed`.
  std::string Take(std::string& parsed);
  // Puts the last string back into the excerpt of the input that a parser's error quotes.
  std::string RestoreExcerpt(std::string error) const;

 private:
  static constexpr std::size_t kMaxTokenBytes = std::size_t{10} << 20;

  void DecodeString();

  Source* source_ = nullptr;
  bool one_line_ = false;
  bool escaped_ = false;
  bool in_string_ = false;
  std::array<char, std::bit_ceil(kJsonBeginMarkBytes)> recent_{};  // a ring
  std::size_t advanced_ = 0;
  std::size_t token_bytes_ = 0;  // since the last quote
  // The last string as it was written, without its quotes. Empty if the parser has read it.
  std::string hidden_;
  std::string decoded_;
};

class JsonInputIterator {
 public:
  using iterator_category = std::input_iterator_tag;
  using value_type = char;
  using difference_type = std::ptrdiff_t;
  using pointer = const char*;
  using reference = char;

  JsonInputIterator() = default;  // the end iterator
  explicit JsonInputIterator(JsonInput& input) : input_(&input) {}

  char operator*() const { return input_->Current(); }
  JsonInputIterator& operator++() {
    input_->Advance();
    return *this;
  }
  // The parser compares only with the end iterator.
  friend bool operator==(const JsonInputIterator& a, const JsonInputIterator&) {
    return a.input_->AtEnd();
  }

 private:
  JsonInput* input_ = nullptr;
};

}  // namespace quorate::tools
