#include "src/server/startup/mistakes.h"

#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>
#include <system_error>

#include "src/server/config/memory_limit.h"
#include "src/server/config/options.h"
#include "src/server/util/logger.h"

namespace quorate::server {

// Each line begins with "ID PARENT DEVICE ROOT MOUNT_POINT". The innermost mount counts.
bool IsInPrivateTmp(const std::string& path, std::string_view mounts) {
  std::istringstream lines{std::string(mounts)};
  std::size_t longest = 0;
  bool is_private = false;
  for (std::string line; std::getline(lines, line);) {
    std::string skipped;
    std::string root;
    std::string point;
    std::istringstream(line) >> skipped >> skipped >> skipped >> root >> point;
    if (point.size() < longest || !(path + "/").starts_with(point + "/")) continue;
    longest = point.size();
    is_private = root.find("/systemd-private-") != std::string::npos;
  }
  return is_private;
}

// A node that another service has started, such as that of a test, is not meant to outlast it.
storage::Status ValidateDataDirLasts(const ServerOptions& options) {
  const char* const main_process = std::getenv("SYSTEMD_EXEC_PID");
  if (options.dev || main_process == nullptr || main_process != std::to_string(::getpid())) {
    return {};
  }
  std::error_code ignored;
  const auto path = std::filesystem::weakly_canonical(
      std::filesystem::absolute(options.data_dir, ignored), ignored);
  std::ifstream file("/proc/self/mountinfo");
  const std::string mounts((std::istreambuf_iterator<char>(file)), {});
  if (!IsInPrivateTmp(path, mounts)) return {};
  return storage::Fail(storage::ErrorCode::kInvalid,
                       "systemd deletes " + options.data_dir +
                           " when this service stops (PrivateTmp=). Choose a --data-dir outside "
                           "/tmp and /var/tmp");
}

void WarnOfMemoryLimit(const ServerOptions& options, const Logger& log) {
  const std::uint64_t limit = MemoryLimit();
  if (options.memory.budget <= limit) return;
  log.Warn(
      "the memory budget exceeds the memory of this machine or control group, so the node may be "
      "throttled or killed under load",
      {{"budget_mib", options.memory.budget >> 20},
       {"limit_mib", limit >> 20},
       {"way_out",
        "raise the limit, or lower --memory (at least 512MiB), --cache-bytes, --memtable-bytes, "
        "--watch-bytes and --max-client-bytes"}});
}

}  // namespace quorate::server
