// `quorate-inspect backup --test-restore`.
#pragma once

#include <string>

#include "base/file_system.h"
#include "base/result.h"
#include "tools/inspect/report.h"

namespace quorate::inspect {

// Restores the backup into a temporary directory and recovers it, with the code that quorated uses.
// It then reads every key. Corruption goes into the report, and other problems are errors.
storage::Status ReportRestore(storage::FileSystem& files, const std::string& path, Report& report);

}  // namespace quorate::inspect
