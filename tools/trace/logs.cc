// quorate logs: merges the logs of several nodes in time order.
#include <cstdio>
#include <fstream>
#include <iostream>
#include <iterator>
#include <memory>
#include <string>
#include <vector>

#include "src/flags/text_file.h"
#include "tools/common/command.h"
#include "tools/common/output.h"
#include "tools/trace/merged_logs.h"

namespace quorate::tools {
namespace {

constexpr std::chrono::milliseconds kMinReportedClockOffset{250};
constexpr std::size_t kMaxLogFileBytes = 1 << 30;  // The logs are merged in memory.

Parsed<std::string> ReadLogFile(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string text;
  for (std::string chunk(1 << 16, '\0'); file;) {
    file.read(chunk.data(), std::ssize(chunk));
    const auto count = static_cast<std::size_t>(file.gcount());
    if (text.size() + count > kMaxLogFileBytes) {
      return tl::make_unexpected(path + " is too large: a log file is limited to " +
                                 std::to_string(kMaxLogFileBytes >> 30) +
                                 " GiB. Pass only the lines of the incident");
    }
    text.append(chunk, 0, count);
  }
  if (file.bad() || !file.eof()) return tl::make_unexpected(path + " cannot be read");
  return text;
}

ExitCode PrintMergedLogs(const std::vector<std::string>& files) {
  std::vector<NodeLog> logs;
  for (const std::string& path : files) {
    const Parsed<std::string> text = ReadLogFile(path);
    if (!text) {
      PrintError(text.error());
      return kExitOther;
    }
    logs.push_back(ParseNodeLog(*text));
    // A power failure or a rotation can leave zero bytes between the lines of a readable log.
    if (const auto valid = ValidateNoZeroByte(*text); !valid && logs.back().node == 0) {
      PrintError(path + " " + valid.error());
      return kExitOther;
    }
  }
  EstimateClockOffsets(logs);
  for (const NodeLog& log : logs) {
    if (std::chrono::abs(log.clock_offset) < kMinReportedClockOffset) continue;
    PrintError("the clock of node " + std::to_string(log.node) + " was " +
               std::to_string(std::chrono::abs(log.clock_offset).count()) + " ms " +
               (log.clock_offset.count() > 0 ? "ahead" : "behind") +
               ": its lines are placed in the corrected order and keep their original timestamps");
  }
  for (const std::string_view line : MergeLogs(logs)) std::cout << line << '\n';
  return kExitOk;
}

}  // namespace

Command AddLogs(Syntax app) {
  const auto files = std::make_shared<std::vector<std::string>>();
  const auto merge = std::make_shared<bool>(true);
  Syntax logs = app.Subcommand("logs", "Merge the log files of several nodes into one timeline");
  logs.Option("files", *files, "Log files written by quorated, one per node")
      .Required()
      .NotInConfig();
  logs.Flag("--merge", *merge, "Merge the files (the default)").NotInConfig();
  logs.Footer(
      "Clock skew is corrected by comparing when each node learned of each new leader.\n"
      "To save a node's log from the journal, run `journalctl -o cat -u quorated >node1.log` on "
      "its host.\n"
      "Exit: 0 printed, 1 a file cannot be read.\n"
      "Examples:\n"
      "  quorate logs node1.log node2.log node3.log | less");
  return {.syntax = logs,
          .run = [files](const Settings&, Interrupt&) { return PrintMergedLogs(*files); }};
}

}  // namespace quorate::tools
