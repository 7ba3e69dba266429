// The input of an import. UTF-16 is converted to UTF-8, and a byte-order mark is removed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "src/flags/text_file.h"

namespace quorate::tools {

// A buffered reader that holds one block at a time. Reads block the calling thread.
class Source {
 public:
  // The decoded beginning of the input, for format detection.
  struct Head {
    std::string_view text;
    bool complete = false;  // `text` is the whole input
  };

  // Does not close `descriptor`. `on_idle` is called whenever a pipe has delivered no data for 300
  // ms.
  explicit Source(
      int descriptor, std::function<void()> on_idle = [] {})
      : descriptor_(descriptor), on_idle_(std::move(on_idle)) {}
  // Reads from a copy of `text`.
  explicit Source(std::string_view text);

  // Returns the buffered input without consuming it.
  Head LookAhead();

  // Peek() and Get() return the next byte, or -1 at the end of the input.
  int Peek() { return begin_ < block_.size() || Fill() ? Byte() : -1; }
  int Get() {
    const int byte = Peek();
    if (byte >= 0) ++begin_;
    if (byte == '\n') ++line_;
    return byte;
  }
  // The bytes that have been read but not consumed. The next Peek() or Get() may invalidate them.
  std::string_view buffered() const { return std::string_view(block_).substr(begin_); }
  // Consumes the start of buffered(), which must not contain a line end.
  void Skip(std::size_t bytes) { begin_ += bytes; }
  // Reads a line without its terminator, and discards the bytes beyond kMaxLineBytes. Returns false
  // at the end of the input.
  bool ReadLine(std::string& line);
  static constexpr std::size_t kMaxLineBytes = std::size_t{8} << 20;

  std::uint64_t line() const { return line_; }  // the line of the next byte, starting at 1
  std::uint64_t bytes_read() const { return bytes_read_; }
  // Whether all input has been consumed, and its last line has no terminator.
  bool ended_inside_line() const { return ended_ && buffered().empty() && inside_line_; }
  // Whether the encoding or the line ends are converted, so that `tail` cannot split the input.
  bool converted() const { return decoder_ || cr_line_ends_; }
  // The errno of a failed read, or 0.
  int error() const { return error_; }
  // Why the input cannot be decoded as text, phrased to follow the file name. Empty if it can.
  const std::string& encoding_error() const { return encoding_error_; }
  // False after either kind of error. The remaining bytes may then end inside a record.
  bool intact() const { return error_ == 0 && encoding_error_.empty(); }
  // The compression format if the input is compressed, and null otherwise.
  const Compression* compression() const { return compression_; }

 private:
  int Byte() const { return static_cast<unsigned char>(block_[begin_]); }
  void Open();
  bool Fill();
  void FinishBlock();
  bool HasMoreWithin(int wait_ms) const;
  bool ReadSome(std::string& out);
  void Decode(std::string_view raw);

  int descriptor_;
  std::function<void()> on_idle_;
  bool open_ = false;
  bool ended_ = false;
  std::optional<Utf16Decoder> decoder_;
  bool is_csv_export_ = false;  // its cells may hold zero bytes
  bool cr_line_ends_ = false;   // lines end with \r alone
  bool inside_line_ = false;    // at the end of the last block
  std::string raw_;
  std::string block_;
  std::size_t begin_ = 0;
  std::uint64_t line_ = 1;
  std::uint64_t bytes_read_ = 0;
  int error_ = 0;
  std::string encoding_error_;
  const Compression* compression_ = nullptr;
};

}  // namespace quorate::tools
