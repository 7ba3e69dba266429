// Reads a log file twice, in pieces of bounded size.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::tools {

// This ends an endless input, whose copy would fill the disk.
inline constexpr std::size_t kMaxLogFileBytes = 1 << 30;

// A line with its line break, a run of empty lines, or a part of a very long line.
struct LogPiece {
  std::string_view text;
  std::uint64_t position = 0;    // of its first byte in the file
  std::optional<double> time{};  // if it starts a line that has a timestamp
};

class LogFile {
 public:
  // A pipe is first copied to a temporary file. Whatever is appended to a file later is ignored.
  static std::expected<LogFile, std::string> Open(const std::string& path);

  // Returns nullopt at the end, or after a failure. The text is valid until the next call.
  std::optional<LogPiece> Next();
  void Rewind();

  const std::string& path() const { return path_; }
  // Whether a read has failed, or the file has become shorter.
  bool failed() const { return failed_; }

 private:
  struct Closer {
    void operator()(std::FILE* file) const { std::fclose(file); }
  };
  using Handle = std::unique_ptr<std::FILE, Closer>;

  LogFile(std::string path, Handle file, std::uint64_t size);
  static std::expected<LogFile, std::string> OpenCopy(const std::string& path, std::FILE* source);
  void Refill();

  std::string path_;
  Handle file_;
  std::uint64_t size_;
  std::vector<char> buffer_;
  std::string_view unread_;     // in `buffer_`
  std::uint64_t position_ = 0;  // of `unread_`
  bool at_line_start_ = true;
  bool failed_ = false;
};

}  // namespace quorate::tools
