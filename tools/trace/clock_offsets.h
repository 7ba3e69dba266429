// Estimates how wrong each node's clock was at each line of its log.
#pragma once

#include <string>
#include <vector>

#include "tools/trace/log_index.h"

namespace quorate::tools {

// Sets the offset of every stretch. The reference is the median of the nodes' clocks at the start
// of the logs, continued by the processes' uptimes. A node whose log has no measurement of a peer
// is placed by the times at which it learned of new leaders.
void EstimateClockOffsets(std::vector<LogIndex>& logs);

// A few sentences for each node whose clock was noticeably wrong.
std::vector<std::string> DescribeClockOffsets(const std::vector<LogIndex>& logs);

}  // namespace quorate::tools
