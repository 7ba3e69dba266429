// Makes the backups into one directory run one at a time.
#pragma once

#include <memory>
#include <string>

#include "base/file_system.h"
#include "base/result.h"
#include "tools/common/interrupt.h"

namespace quorate::tools {

// Creates the directory if necessary, and locks it. Waits up to an hour for another holder,
// or until the interrupt is raised. The lock is on the directory itself, because a lock file that
// root created would lock out a service.
storage::Result<std::unique_ptr<storage::FileLock>> LockBackupDirectory(storage::FileSystem& files,
                                                                        const std::string& path,
                                                                        const Interrupt& interrupt);

}  // namespace quorate::tools
