#include "tools/trace/merged_logs.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <queue>
#include <tuple>

namespace quorate::tools {
namespace {

using LogWriter = std::function<void(std::string_view)>;

// The next line of a file.
struct PendingLogLine {
  double time = 0;  // corrected
  // Among equal times, the lower node comes first, and of its files the one that began earlier.
  std::uint64_t node = 0;
  double file_start = 0;
  std::size_t file = 0;
  std::string_view text;

  bool operator>(const PendingLogLine& other) const {
    return std::tie(time, node, file_start, file) >
           std::tie(other.time, other.node, other.file_start, other.file);
  }
};

// Writes `text` and what follows it in the file, up to the next line with a timestamp.
std::optional<LogPiece> WriteUntilNextTime(std::string_view text, LogFile& file,
                                           const LogWriter& write) {
  while (true) {
    const bool complete = text.empty() || text.back() == '\n';
    if (!text.empty()) write(text);
    const std::optional<LogPiece> piece = file.Next();
    if (!piece && !complete) write("\n");
    if (!piece || piece->time) return piece;
    text = piece->text;
  }
}

// The file may have been rewritten since it was indexed, so a piece may precede all stretches.
PendingLogLine PlaceLogLine(const LogPiece& piece, const LogIndex& log, std::size_t file) {
  const auto& stretches = log.stretches;
  const auto later = std::ranges::upper_bound(stretches, piece.position, {}, &LogStretch::position);
  if (later == stretches.begin()) return {*piece.time, log.node, 0, file, piece.text};
  return {*piece.time - std::prev(later)->offset, log.node,
          stretches.front().first - stretches.front().offset, file, piece.text};
}

}  // namespace

void MergeLogs(std::vector<LogFile>& files, const std::vector<LogIndex>& logs,
               const LogWriter& write) {
  std::priority_queue<PendingLogLine, std::vector<PendingLogLine>, std::greater<>> pending;
  const auto advance = [&](std::size_t file, std::string_view text) {
    if (const auto piece = WriteUntilNextTime(text, files[file], write)) {
      pending.push(PlaceLogLine(*piece, logs[file], file));
    }
  };
  for (std::size_t file = 0; file < files.size(); ++file) {
    files[file].Rewind();
    advance(file, {});
  }
  while (!pending.empty()) {
    const PendingLogLine line = pending.top();
    pending.pop();
    advance(line.file, line.text);
  }
}

}  // namespace quorate::tools
