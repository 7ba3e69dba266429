// quorate logs: merges the logs of several nodes in time order.
#include <cstdio>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/common/command.h"
#include "tools/common/output.h"
#include "tools/trace/clock_offsets.h"
#include "tools/trace/merged_logs.h"

namespace quorate::tools {
namespace {

ExitCode ReportUnreadableLog(const std::string& message) {
  PrintError(message);
  return kExitOther;
}

ExitCode PrintMergedLogs(const std::vector<std::string>& paths) {
  std::vector<LogFile> files;
  std::vector<LogIndex> logs;
  for (const std::string& path : paths) {
    auto file = LogFile::Open(path);
    if (!file) return ReportUnreadableLog(file.error());
    auto log = IndexLog(*file);
    if (!log) return ReportUnreadableLog(log.error());
    files.push_back(*std::move(file));
    logs.push_back(*std::move(log));
  }
  EstimateClockOffsets(logs);
  for (const std::string& sentence : DescribeClockOffsets(logs)) PrintError(sentence);
  BufferBulkOutput();
  MergeLogs(files, logs,
            [](std::string_view text) { fwrite_unlocked(text.data(), 1, text.size(), stdout); });
  for (const LogFile& file : files) {
    if (file.failed()) return ReportUnreadableLog(file.path() + " cannot be read to its end");
  }
  return kExitOk;
}

}  // namespace

Command AddLogs(Syntax app) {
  const auto files = std::make_shared<std::vector<std::string>>();
  const auto merge = std::make_shared<bool>(true);
  Syntax logs = app.Subcommand("logs", "Merge the log files of several nodes into one timeline");
  logs.Option("files", *files, "Log files written by quorated, in any order")
      .Required()
      .NotInConfig();
  logs.Flag("--merge", *merge, "Merge the files (the default)").NotInConfig();
  logs.Footer(
      "Wrong clocks are corrected with the clock measurements in the logs.\n"
      "To save a node's log from the journal, run `journalctl -o cat -u quorated >node1.log` on "
      "its host.\n"
      "Exit: 0 printed, 1 a file cannot be read.\n"
      "Examples:\n"
      "  quorate logs node1.log node2.log node3.log | less");
  return {.syntax = logs,
          .run = [files](const Settings&, Interrupt&) { return PrintMergedLogs(*files); }};
}

}  // namespace quorate::tools
