// Verifies a stored backup.
#pragma once

#include <string>

#include "base/file_system.h"
#include "base/result.h"

namespace quorate::tools {

// Reads the whole file, from the disk instead of the page cache where possible, and checks every
// checksum. It shows its progress on a terminal. The errors are those of storage::OpenBackup().
storage::Status ReadBackBackup(storage::FileSystem& files, const std::string& path);

}  // namespace quorate::tools
