#include "tools/trace/log_index.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "client/common/zero_byte.h"

namespace quorate::tools {
namespace {

// The latest elections of a file that are kept. A median needs far fewer.
constexpr std::size_t kMaxIndexedElections = 10'000;
// A node marks no smaller step of its clock than 5 ms, and rounds its times.
constexpr double kUnmarkedStepMs = 10;

// The lines before a mark belong to its run if they fall within the run's uptime.
bool ExtendRunBackwards(LogStretch& head, const LogStretch& next) {
  const double before_step = next.first - next.step;
  const double uptime = next.uptime - (before_step - head.first);
  if (uptime < -kUnmarkedStepMs || head.last > before_step + kUnmarkedStepMs) return false;
  head.run = next.run;
  head.uptime = uptime;
  return true;
}

// The stretches with a known run that begin or end a node's files, by the time at that end.
struct FileEnds {
  std::map<double, const LogStretch*> heads;
  std::map<double, const LogStretch*> tails;
};

// The wall clock continues from one file into the next, unless that begins with a mark. After a
// step back, several files may fit, and the nearest is the most likely.
void JoinToNeighbour(LogIndex& log, const FileEnds& ends) {
  LogStretch& head = log.stretches.front();
  const auto later = ends.tails.upper_bound(head.first);
  const LogStretch* tail = later == ends.tails.begin() ? nullptr : std::prev(later)->second;
  if (tail == &log.stretches.back()) tail = nullptr;
  const auto next =
      log.stretches.size() == 1 ? ends.heads.lower_bound(head.last) : ends.heads.end();
  const bool next_is_nearer =
      next != ends.heads.end() &&
      (tail == nullptr || next->first - head.last < head.first - tail->last);
  if (next_is_nearer && ExtendRunBackwards(head, *next->second)) return;
  if (tail == nullptr) return;
  head.run = tail->run;
  head.uptime = tail->uptime + (head.first - tail->first);
}

void AddLineToIndex(const LogPiece& piece, LogIndex& log) {
  const LogLine line = ParseLogLine(piece.text);
  const double time = *piece.time;
  std::vector<LogStretch>& stretches = log.stretches;
  if (log.node == 0) log.node = line.node;
  if (const auto& mark = line.mark) {
    stretches.push_back(
        {piece.position, time, time, mark->run, mark->uptime, mark->step, line.peer});
    if (stretches.size() == 2 && !stretches[0].run) ExtendRunBackwards(stretches[0], stretches[1]);
  } else if (stretches.empty()) {
    stretches.push_back({piece.position, time});
  }
  stretches.back().last = time;
  if (!line.election) return;
  log.elections.try_emplace(*line.election, time, stretches.size() - 1);
  if (log.elections.size() > kMaxIndexedElections) log.elections.erase(log.elections.begin());
}

}  // namespace

std::expected<LogIndex, std::string> IndexLog(LogFile& file) {
  LogIndex log;
  Validation<> is_text;
  std::uint64_t line_number = 1;
  while (const auto piece = file.Next()) {
    if (piece->time) AddLineToIndex(*piece, log);
    if (log.node != 0 || !is_text) continue;
    is_text = ValidateNoZeroByte(piece->text, line_number);
    line_number += static_cast<std::uint64_t>(std::ranges::count(piece->text, '\n'));
  }
  if (file.failed()) return std::unexpected(file.path() + " cannot be read");
  // A power failure or a rotation can leave zero bytes between the lines of a readable log.
  if (!is_text && log.node == 0) return std::unexpected(file.path() + " " + is_text.error());
  return log;
}

void JoinRotatedLogs(std::vector<LogIndex>& logs) {
  std::map<std::uint64_t, FileEnds> nodes;
  for (const LogIndex& log : logs) {
    if (log.stretches.empty()) continue;
    const LogStretch& head = log.stretches.front();
    const LogStretch& tail = log.stretches.back();
    if (head.run) nodes[log.node].heads[head.first - head.step] = &head;
    if (tail.run) nodes[log.node].tails[tail.last] = &tail;
  }
  for (LogIndex& log : logs) {
    if (!log.stretches.empty() && !log.stretches.front().run) JoinToNeighbour(log, nodes[log.node]);
  }
}

}  // namespace quorate::tools
