// How much memory and CPU time this process may use.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

namespace quorate::server {

inline constexpr const char* kGroupRoot = "/sys/fs/cgroup";
// The text of /proc/self/cgroup.
std::string OwnGroups();

// In bytes: the machine's memory, or the lowest limit of this process's control groups.
std::uint64_t MemoryLimit();

// The lowest memory limit, of cgroup v1 or v2, of the groups that `membership` (the text of
// /proc/self/cgroup) names below the mount point `root`, and of their ancestors. The largest number
// if there is none.
std::uint64_t GroupMemoryLimit(const std::filesystem::path& root, const std::string& membership);
// The same for the CPU quota, in cores and rounded up.
std::uint64_t GroupCpuLimit(const std::filesystem::path& root, const std::string& membership);

}  // namespace quorate::server
