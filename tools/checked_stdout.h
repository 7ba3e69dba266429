// Remembers why a write to std::cout failed, which the stream itself does not.
#pragma once

#include <atomic>
#include <cerrno>
#include <cstdio>
#include <iostream>
#include <streambuf>

namespace quorate::tools {

// While it exists, std::cout writes through it. Like the default buffer, it leaves the buffering
// and the locking to stdout.
class CheckedStdout final : public std::streambuf {
 public:
  CheckedStdout() : replaced_(std::cout.rdbuf(this)) {}
  ~CheckedStdout() override { std::cout.rdbuf(replaced_); }
  CheckedStdout(const CheckedStdout&) = delete;
  CheckedStdout& operator=(const CheckedStdout&) = delete;

  // The errno of the latest failure, or 0.
  int error() const { return error_; }

 protected:
  std::streamsize xsputn(const char* bytes, std::streamsize count) override {
    const auto size = static_cast<std::size_t>(count);
    return Check(std::fwrite(bytes, 1, size, stdout) == size) ? count : 0;
  }
  int overflow(int byte) override {
    return byte == EOF || Check(std::putchar(byte) != EOF) ? 0 : EOF;
  }
  int sync() override { return Check(std::fflush(stdout) == 0) ? 0 : -1; }

 private:
  bool Check(bool succeeded) {
    if (!succeeded) error_ = errno;
    return succeeded;
  }

  std::streambuf* replaced_;
  std::atomic<int> error_ = 0;
};

}  // namespace quorate::tools
