// What a log file says about its node's clock. Its size does not depend on the ordinary lines.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tools/trace/log_file.h"
#include "tools/trace/log_line.h"

namespace quorate::tools {

// The lines from one clock mark to the next. The wall clock was not set between them.
struct LogStretch {
  std::uint64_t position = 0;  // of its first line in the file
  // The timestamps of its first and last line.
  double first = 0;
  double last = 0;
  // Unknown for the lines before a file's first mark, unless other marks reveal it.
  std::optional<NodeRun> run{};
  double uptime = 0;                 // at `first`
  double step = 0;                   // of the wall clock, just before `first`
  std::optional<PeerUptime> peer{};  // the measurement in its first line
  // How far the clock was ahead of the cluster's. EstimateClockOffsets() sets it.
  double offset = 0;
};

struct LogIndex {
  struct Sighting {
    double time = 0;
    std::size_t stretch = 0;
  };
  std::uint64_t node = 0;             // 0 if no line names the node
  std::vector<LogStretch> stretches;  // empty if no line has a timestamp
  // When the node first named each leader.
  std::map<Election, Sighting> elections;
};

// Reads the file to its end. The error is a complete message.
std::expected<LogIndex, std::string> IndexLog(LogFile& file);

// Finds the runs of the lines with which rotated files begin, from the node's other files.
void JoinRotatedLogs(std::vector<LogIndex>& logs);

}  // namespace quorate::tools
