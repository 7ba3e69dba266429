#include "tools/import/source.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "client/common/zero_byte.h"
#include "tools/import/export_marks.h"

namespace quorate::tools {
namespace {

constexpr std::size_t kBlockBytes = 256 << 10;
constexpr std::size_t kHeadBytes = 64 << 10;
constexpr int kIdleMs = 300;

// A table with such line ends may still have \n inside a cell.
bool HasCrLineEnds(std::string_view text, bool complete) {
  const std::size_t first = text.find('\r');
  const std::size_t newline = text.find('\n');
  if (first == std::string_view::npos) return false;
  return newline == std::string_view::npos ||
         (complete && text.ends_with('\r') && first + 1 < newline);
}

}  // namespace

Source::Source(std::string_view text)
    : descriptor_(-1), open_(true), ended_(true), block_(text), bytes_read_(text.size()) {}

Source::Head Source::LookAhead() {
  if (!open_) Open();
  return {.text = buffered(), .complete = ended_};
}

// Reads the first bytes and detects the encoding. If a pipe pauses, the bytes so far must suffice,
// unless there are none or they may become the first line of an export.
void Source::Open() {
  open_ = true;
  raw_.clear();
  while (raw_.size() < kHeadBytes && (StartsFirstLineOfExport(raw_) || HasMoreWithin(kIdleMs))) {
    if (!ReadSome(raw_)) break;
  }
  const auto opening = DetectEncoding(raw_);
  if (!opening) {
    encoding_error_ = opening.error();
    compression_ = FindCompression(raw_);
    ended_ = true;
    return;
  }
  if (opening->encoding != Encoding::kUtf8) decoder_.emplace(opening->encoding);
  Decode(std::string_view(raw_).substr(opening->bom_bytes));
  is_csv_export_ = IsCsvExport(block_);
  cr_line_ends_ = HasCrLineEnds(block_, ended_);
  FinishBlock();
}

bool Source::Fill() {
  if (!open_) {
    Open();
    if (begin_ < block_.size()) return true;
  }
  begin_ = 0;
  block_.clear();
  while (block_.empty() && !ended_) {
    if (!HasMoreWithin(kIdleMs)) on_idle_();
    raw_.clear();
    ReadSome(raw_);
    Decode(raw_);
  }
  FinishBlock();
  return !block_.empty();
}

void Source::FinishBlock() {
  if (cr_line_ends_) std::replace(block_.begin(), block_.end(), '\r', '\n');
  if (!block_.empty()) inside_line_ = block_.back() != '\n';
  if (is_csv_export_) return;
  if (const auto valid = ValidateNoZeroByte(block_, line_); !valid) {
    encoding_error_ = valid.error();
    ended_ = true;
  }
}

bool Source::HasMoreWithin(int wait_ms) const {
  pollfd request = {.fd = descriptor_, .events = POLLIN, .revents = 0};
  return ::poll(&request, 1, wait_ms) != 0;
}

// Uses read(), because fread() waits for a full buffer however slow the pipe is, and stops at a
// signal.
bool Source::ReadSome(std::string& out) {
  const std::size_t before = out.size();
  out.resize(before + kBlockBytes);
  ssize_t bytes = 0;
  do {
    bytes = ::read(descriptor_, out.data() + before, kBlockBytes);
  } while (bytes < 0 && errno == EINTR);
  if (bytes < 0) error_ = errno;
  out.resize(before + static_cast<std::size_t>(std::max<ssize_t>(bytes, 0)));
  bytes_read_ += out.size() - before;
  ended_ = bytes <= 0;
  return !ended_;
}

void Source::Decode(std::string_view raw) {
  if (!decoder_) {
    block_.append(raw);
    return;
  }
  if (decoder_->Decode(raw, block_) && (!ended_ || decoder_->complete())) return;
  encoding_error_ = "starts as UTF-16 but contains invalid UTF-16, so it may be corrupt";
  ended_ = true;
}

bool Source::ReadLine(std::string& line) {
  line.clear();
  if (Peek() < 0) return false;
  do {
    const std::size_t end = std::min(block_.find('\n', begin_), block_.size());
    const std::size_t capacity = kMaxLineBytes - std::min(line.size(), kMaxLineBytes);
    line.append(block_, begin_, std::min(end - begin_, capacity));
    begin_ = end;
  } while (begin_ == block_.size() && Fill());
  Get();
  if (line.ends_with('\r')) line.pop_back();
  return true;
}

}  // namespace quorate::tools
