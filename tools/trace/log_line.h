// Parses the lines that quorated logs, as text or JSON. All times are in milliseconds. They are
// doubles, so that no sum of a file's numbers can overflow.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

namespace quorate::tools {

// One process of a node.
struct NodeRun {
  std::uint64_t node = 0;
  std::uint64_t id = 0;

  auto operator<=>(const NodeRun&) const = default;
};

// Relates a line's timestamp to the uptime of its process, which does not follow the wall clock.
struct ClockMark {
  NodeRun run;
  double uptime = 0;
  double step = 0;  // how far the wall clock was set forward since the previous line
};

// A measurement of how much longer a peer's process has been running than the line's.
struct PeerUptime {
  NodeRun peer;
  double older = 0;
  double error = 0;
};

using Election = std::pair<std::uint64_t, std::uint64_t>;  // term, leader

struct LogLine {
  std::uint64_t node = 0;  // 0 if the line names none
  std::optional<Election> election{};
  std::optional<ClockMark> mark{};
  std::optional<PeerUptime> peer{};  // only with a mark
};

// The Unix time at the start of the line, if there is one.
std::optional<double> TimeOfLogLine(std::string_view line);
LogLine ParseLogLine(std::string_view line);

}  // namespace quorate::tools
