#include "src/server/config/memory_limit.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <limits>
#include <sstream>
#include <string>
#include <functional>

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

// "max" is no number, and -1 no limit.
std::uint64_t ReadLimit(std::istream& file) {
  std::int64_t limit = 0;
  return file >> limit && limit >= 0 ? static_cast<std::uint64_t>(limit) : kNoLimit;
}

// Reads the limit of the group in a directory. Only v1 has a hierarchy for each controller.
using LimitReader = std::function<std::uint64_t(const fs::path& directory, bool is_v1)>;

std::uint64_t LowestLimit(const fs::path& mount, const std::string& path, bool is_v1, const LimitReader& read) {
  std::uint64_t least = kNoLimit;
  for (fs::path group = VisibleGroup(mount, fs::path(path).relative_path());;
       group = group.parent_path()) {
    least = std::min(least, read(mount / group, is_v1));
    if (group.empty()) return least;
  }
}

std::uint64_t GroupLimit(const fs::path& root, const std::string& membership, const std::string& controller, const LimitReader& read) {
  std::uint64_t least = kNoLimit;
  std::istringstream lines(membership);
  // Each line is "hierarchy:controllers:path". That of v2 lists no controllers.
  for (std::string id, controllers, path; std::getline(lines, id, ':') &&
                                          std::getline(lines, controllers, ':') &&
                                          std::getline(lines, path);) {
    if (controllers.empty()) least = std::min(least, LowestLimit(root, path, false, read));
    if (("," + controllers + ",").find("," + controller + ",") == std::string::npos) continue;
    for (const fs::path& mount : {root / controller, root / controllers}) {
      least = std::min(least, LowestLimit(mount, path, true, read));
    }
  }
  return least;
}

std::uint64_t ReadMemoryLimit(const fs::path& group, bool is_v1) {
  const auto read = [&group](const char* name) {
    std::ifstream file(group / name);
    return ReadLimit(file);
  };
  return is_v1 ? read("memory.limit_in_bytes") : std::min(read("memory.max"), read("memory.high"));
}

// cpu.max has the quota and then the period.
std::uint64_t ReadCpuLimit(const fs::path& group, bool is_v1) {
  std::ifstream file(group / (is_v1 ? "cpu.cfs_quota_us" : "cpu.max"));
  const std::uint64_t quota = ReadLimit(file);
  if (is_v1) file = std::ifstream(group / "cpu.cfs_period_us");
  const std::uint64_t period = ReadLimit(file);
  if (quota == kNoLimit || period == kNoLimit || period == 0) return kNoLimit;
  return (quota + period - 1) / period;
}

}  // namespace

std::string OwnGroups() {
  std::ifstream file("/proc/self/cgroup");
  return {std::istreambuf_iterator<char>(file), {}};
}

std::uint64_t GroupMemoryLimit(const fs::path& root, const std::string& membership) {
  return GroupLimit(root, membership, "memory", ReadMemoryLimit);
}

std::uint64_t GroupCpuLimit(const fs::path& root, const std::string& membership) {
  return GroupLimit(root, membership, "cpu", ReadCpuLimit);
}

std::uint64_t MemoryLimit() {
  const std::uint64_t machine = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
                                static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  return std::min(machine, GroupMemoryLimit(kGroupRoot, OwnGroups()));
}

}  // namespace quorate::server
