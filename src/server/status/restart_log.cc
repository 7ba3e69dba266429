// The file starts with "running|stopped START_NUMBER TIME", which has a fixed width so that it can
// be overwritten. One line "CAUSE STOPPED STARTED" per restart follows, and then "end".
#include "src/server/status/restart_log.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <format>
#include <fstream>
#include <sstream>

namespace quorate::server {
namespace {

constexpr std::int64_t kRestartKeptMs = 600'000;
// A crash happens, on average, half-way between two calls of MarkRunning().
constexpr std::int64_t kCrashAfterMarkMs = 500;
constexpr std::size_t kMaxRestartFileBytes = 16 << 10;

std::int64_t UnixMilliseconds(RestartLog::WallTime wall) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(wall.time_since_epoch()).count();
}

}  // namespace

RestartLog::RestartLog(const std::string& directory, std::uint64_t start_number, WallTime wall,
                       raft::Time now)
    : path_(directory + "/RESTARTS"),
      start_number_(start_number),
      started_ms_(UnixMilliseconds(wall)),
      started_(now) {
  if (start_number != 1) Load();
  if (restarts_.size() > kMaxRestarts) restarts_.erase(restarts_.begin());
  std::string text = Header(/*running=*/true, wall);
  for (const Restart& restart : restarts_) {
    text += std::format("{} {} {}\n", restart.cause, restart.stopped_ms, restart.started_ms);
  }
  Overwrite(text + "end\n");
}

void RestartLog::Load() {
  std::string text(kMaxRestartFileBytes, '\0');
  std::ifstream(path_).read(text.data(), static_cast<std::streamsize>(text.size()));
  std::istringstream in(text);
  std::string state;
  std::uint64_t number = 0;
  std::int64_t marked_ms = 0;
  in >> state >> number >> marked_ms;
  // The header is outdated if a later start left no record, and useless if the clock went back.
  const bool valid = in && number + 1 == start_number_ && marked_ms > 0 && marked_ms <= started_ms_;
  Restart old;
  while (restarts_.size() < kMaxRestarts && in >> old.cause >> old.stopped_ms >> old.started_ms) {
    if (old.cause != "crash" && old.cause != "shutdown" && old.cause != "unknown") break;
    const bool recent = old.started_ms > started_ms_ - kRestartKeptMs;
    const bool ordered =
        0 < old.stopped_ms && old.stopped_ms <= old.started_ms && old.started_ms <= started_ms_;
    if (recent && ordered) restarts_.push_back(old);
  }
  if (valid && state == "running") {
    restarts_.push_back(
        {"crash", std::min(marked_ms + kCrashAfterMarkMs, started_ms_), started_ms_});
  } else if (valid && state == "stopped") {
    restarts_.push_back({"shutdown", marked_ms, started_ms_});
  } else if (start_number_ > 1) {
    restarts_.push_back({"unknown", started_ms_, started_ms_});
  }
}

void RestartLog::MarkRunning(WallTime wall) const {
  Overwrite(Header(/*running=*/true, wall));
}

void RestartLog::MarkStopped(WallTime wall) const {
  Overwrite(Header(/*running=*/false, wall));
}

std::string RestartLog::ToJson(raft::Time now) const {
  const std::int64_t now_ms = started_ms_ + (now - started_).count() / 1000;
  std::string json;
  for (const Restart& restart : restarts_) {
    json += std::format(R"({}{{"cause":"{}","stopped_ms_ago":{},"started_ms_ago":{}}})",
                        json.empty() ? "" : ",", restart.cause, now_ms - restart.stopped_ms,
                        now_ms - restart.started_ms);
  }
  return "[" + json + "]";
}

std::string RestartLog::Header(bool running, WallTime wall) const {
  return std::format("{} {:020} {:020}\n", running ? "running" : "stopped", start_number_,
                     UnixMilliseconds(wall));
}

void RestartLog::Overwrite(const std::string& text) const {
  const int file = open(path_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (file < 0) return;
  [[maybe_unused]] const ssize_t written = write(file, text.data(), text.size());
  close(file);
}

}  // namespace quorate::server
