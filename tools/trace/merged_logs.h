// tools/trace: the commands that follow events across nodes. Reading order:
//
//   trace.cc         trace: the latency breakdown of one request
//   logs.cc          logs: prints the logs of several nodes as one
//   log_file.h       reads a log file in pieces
//   log_line.h       parses a line
//   log_index.h      the first pass over a file, which collects what it says about clocks
//   run_starts.h     aligns the uptimes of the nodes' processes
//   clock_offsets.h  estimates the error of each clock
//   merged_logs.h    this file: the second pass, which merges the files
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "tools/trace/log_file.h"
#include "tools/trace/log_index.h"

namespace quorate::tools {

// Passes the text of all files to `write`, in the order of the corrected times. `logs` has the
// index of each file. The lines of one file keep their order, and a line without a timestamp, such
// as the output of another program, stays with the previous line.
void MergeLogs(std::vector<LogFile>& files, const std::vector<LogIndex>& logs,
               const std::function<void(std::string_view)>& write);

}  // namespace quorate::tools
