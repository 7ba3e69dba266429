// Detects at startup what would otherwise fail only at a later flush, snapshot or log segment.
#pragma once

#include <string>

#include "base/result.h"
#include "client/common/validation.h"

namespace quorate::server {

struct ServerOptions;

// Fails if this process may not write files of the size of a log segment or a table.
Validation<storage::Error> ValidateFileSizeLimit(const ServerOptions& options);

// Fails if no files can be added to the log's directory.
Validation<storage::Error> ValidateLogDirectory(const std::string& path);

// Creates, renames and removes an empty directory in `path`, as a snapshot does. The data directory
// must be locked. A full or failing disk passes, because that may be temporary. After a crash, the
// next start removes the directory like any other snapshot.
Validation<storage::Error> ValidateSnapshotDirectory(const std::string& path);

}  // namespace quorate::server
