// The final summary and the exit code of `quorate import`.
#pragma once

#include <string>
#include <string_view>

#include "tools/common/bulk_writer.h"
#include "tools/common/exit_code.h"
#include "tools/common/settings.h"
#include "tools/import/record_sink.h"
#include "tools/import/source.h"

namespace quorate::tools {

struct ImportReport {
  BulkResult result;
  const RecordSink& sink;
  const Source& source;
  std::string_view format;  // the value of --format, or empty if there was no input
  double seconds = 0;
  bool interrupted = false;
};

ExitCode ExitCodeOf(const ImportReport& report);
// Empty unless the last record may be incomplete.
std::string TruncationWarning(const ImportReport& report);
void PrintJsonReport(const Settings& settings, const ImportReport& report);
void PrintReport(const ImportReport& report);
// Prints the skipped records and the dropped attributes to stderr.
void PrintProblems(const RecordSink& sink);

}  // namespace quorate::tools
