#include "tools/trace/log_file.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <format>
#include <system_error>
#include <utility>

#include "tools/trace/log_line.h"

namespace quorate::tools {
namespace {

constexpr std::size_t kLogBufferBytes = 64 << 10;  // far more than any line of quorated

std::unexpected<std::string> LogFileTooLarge(const std::string& path) {
  return std::unexpected(std::format(
      "{} is too large: a log file is limited to {} GiB. Pass only the lines of the incident", path,
      kMaxLogFileBytes >> 30));
}

std::unexpected<std::string> LogFileNotCopied(const std::string& path) {
  return std::unexpected(
      std::format("{} cannot be copied to a temporary file: {}. Set TMPDIR to another directory",
                  path, std::generic_category().message(errno)));
}

// The file has no name. It is in memory if there is no writable directory, as in some containers.
std::FILE* OpenTemporaryLogCopy() {
  std::error_code ignored;
  std::string name = std::filesystem::temp_directory_path(ignored) / "quorate-logs-XXXXXX";
  const int descriptor = ignored ? -1 : mkstemp(name.data());
  if (descriptor < 0) return fdopen(memfd_create("quorate-logs", MFD_CLOEXEC), "w+");
  unlink(name.c_str());
  return fdopen(descriptor, "w+");
}

}  // namespace

LogFile::LogFile(std::string path, Handle file, std::uint64_t size)
    : path_(std::move(path)),
      file_(std::move(file)),
      size_(size),
      buffer_(std::min<std::uint64_t>(size, kLogBufferBytes)) {}

std::expected<LogFile, std::string> LogFile::Open(const std::string& path) {
  Handle file(std::fopen(path.c_str(), "r"));
  struct stat status{};
  if (file == nullptr || fstat(fileno(file.get()), &status) != 0) {
    return std::unexpected(path + " cannot be read: " + std::generic_category().message(errno));
  }
  if (!S_ISREG(status.st_mode)) return OpenCopy(path, file.get());
  const auto size = static_cast<std::uint64_t>(status.st_size);
  if (size > kMaxLogFileBytes) return LogFileTooLarge(path);
  return LogFile(path, std::move(file), size);
}

std::expected<LogFile, std::string> LogFile::OpenCopy(const std::string& path, std::FILE* source) {
  Handle copy(OpenTemporaryLogCopy());
  if (copy == nullptr) return LogFileNotCopied(path);
  const std::string zeros(kLogBufferBytes, '\0');
  std::string chunk = zeros;
  std::uint64_t size = 0;
  while (std::feof(source) == 0) {
    const std::size_t count = std::fread(chunk.data(), 1, chunk.size(), source);
    if (std::ferror(source) != 0) return std::unexpected(path + " cannot be read");
    size += count;
    if (size > kMaxLogFileBytes) return LogFileTooLarge(path);
    // Zero bytes become a hole, which takes no space.
    const bool copied = chunk == zeros
                            ? std::fseek(copy.get(), static_cast<long>(count), SEEK_CUR) == 0
                            : std::fwrite(chunk.data(), 1, count, copy.get()) == count;
    if (!copied) return LogFileNotCopied(path);
  }
  if (std::fflush(copy.get()) != 0 ||
      ftruncate(fileno(copy.get()), static_cast<off_t>(size)) != 0) {
    return LogFileNotCopied(path);
  }
  return LogFile(path, std::move(copy), size);
}

// Reads again from the start of the incomplete line.
void LogFile::Refill() {
  const std::size_t wanted = std::min<std::uint64_t>(buffer_.size(), size_ - position_);
  if (wanted == unread_.size() || failed_) return;
  const ssize_t count =
      pread(fileno(file_.get()), buffer_.data(), wanted, static_cast<off_t>(position_));
  failed_ = std::cmp_not_equal(count, wanted);
  unread_ = {buffer_.data(), count < 0 ? 0 : static_cast<std::size_t>(count)};
}

std::optional<LogPiece> LogFile::Next() {
  std::size_t end = unread_.find('\n');
  if (end == std::string_view::npos) {
    Refill();
    end = unread_.find('\n');
  }
  if (unread_.empty()) return std::nullopt;
  if (end == 0) end = std::min(unread_.find_first_not_of('\n'), unread_.size()) - 1;
  LogPiece piece{end == std::string_view::npos ? unread_ : unread_.substr(0, end + 1), position_};
  if (at_line_start_) piece.time = TimeOfLogLine(piece.text);
  at_line_start_ = end != std::string_view::npos;
  unread_.remove_prefix(piece.text.size());
  position_ += piece.text.size();
  return piece;
}

void LogFile::Rewind() {
  unread_ = {};
  position_ = 0;
  at_line_start_ = true;
}

}  // namespace quorate::tools
