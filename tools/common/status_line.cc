#include "tools/common/status_line.h"

#include <unistd.h>

#include <cstdio>

#include "tools/common/output.h"

namespace quorate::tools {
namespace {

constexpr std::chrono::milliseconds kTerminalPeriod{100};
constexpr std::chrono::seconds kLinePeriod{2};

}  // namespace

StatusLine::StatusLine(bool verbose)
    : terminal_(SupportsEscapes(STDERR_FILENO)),
      verbose_(verbose),
      period_(terminal_ ? Clock::duration(kTerminalPeriod) : Clock::duration(kLinePeriod)),
      next_(terminal_ ? Clock::now() : Clock::now() + period_) {}

StatusLine::~StatusLine() {
  Clear();
}

bool StatusLine::Due() const {
  return (terminal_ || verbose_) && Clock::now() >= next_;
}

void StatusLine::Show(const std::string& text) {
  next_ = Clock::now() + period_;
  const std::string line = terminal_ ? "\r" + text + "\x1b[K" : text + "\n";
  std::fputs(line.c_str(), stderr);
  std::fflush(stderr);
  shown_ = true;
}

void StatusLine::Clear() {
  if (terminal_ && shown_) std::fputs("\r\x1b[K", stderr);
  shown_ = false;
}

}  // namespace quorate::tools
