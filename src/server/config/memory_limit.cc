#include "src/server/config/memory_limit.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <limits>
#include <sstream>
#include <string>

namespace quorate::server {
namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t kNoLimit = std::numeric_limits<std::uint64_t>::max();

// A container without a cgroup namespace sees the host's path of its group, but only its own
// subtree is mounted. So leading components are dropped until the group exists.
fs::path VisibleGroup(const fs::path& mount, std::string group) {
  std::error_code ignored;
  while (!group.empty() &&
         (group.starts_with("../") || group == ".." || !fs::is_directory(mount / group, ignored))) {
    const std::size_t slash = group.find('/');
    group.erase(0, slash == std::string::npos ? slash : slash + 1);
  }
  return group;
}

std::uint64_t LowestLimit(const fs::path& mount, const std::string& path, const char* file) {
  std::uint64_t least = kNoLimit;
  for (fs::path group = VisibleGroup(mount, fs::path(path).relative_path());;
       group = group.parent_path()) {
    std::uint64_t limit = 0;
    // "max" is no number: no limit.
    if (std::ifstream(mount / group / file) >> limit) least = std::min(least, limit);
    if (group.empty()) return least;
  }
}

}  // namespace

std::uint64_t GroupMemoryLimit(const fs::path& root, const std::string& membership) {
  std::uint64_t least = kNoLimit;
  std::istringstream lines(membership);
  // Each line is "hierarchy:controllers:path". That of v2 lists no controllers.
  for (std::string id, controllers, path; std::getline(lines, id, ':') &&
                                          std::getline(lines, controllers, ':') &&
                                          std::getline(lines, path);) {
    if (controllers.empty()) {
      least = std::min(
          {least, LowestLimit(root, path, "memory.max"), LowestLimit(root, path, "memory.high")});
    }
    if (("," + controllers + ",").find(",memory,") == std::string::npos) continue;
    for (const fs::path& mount : {root / "memory", root / controllers}) {
      least = std::min(least, LowestLimit(mount, path, "memory.limit_in_bytes"));
    }
  }
  return least;
}

std::uint64_t MemoryLimit() {
  const std::uint64_t machine = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
                                static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  std::ifstream file("/proc/self/cgroup");
  const std::string membership((std::istreambuf_iterator<char>(file)), {});
  return std::min(machine, GroupMemoryLimit("/sys/fs/cgroup", membership));
}

}  // namespace quorate::server
