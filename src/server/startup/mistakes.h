// Detects at startup the mistakes that the operations pages warn of.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace quorate::server {

class Logger;
struct ServerOptions;

// True if the absolute `path` lies in the /tmp or /var/tmp that systemd's PrivateTmp= provides.
// `mounts` is the text of /proc/self/mountinfo.
bool IsInPrivateTmp(const std::string& path, std::string_view mounts);

// Fails if systemd would delete the data directory when this service stops.
storage::Status ValidateDataDirLasts(const ServerOptions& options);

// Warns if the memory budget exceeds what the process may use.
void WarnOfMemoryLimit(const ServerOptions& options, const Logger& log);

}  // namespace quorate::server
