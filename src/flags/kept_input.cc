#include "src/flags/kept_input.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <map>
#include <string_view>
#include <system_error>

namespace quorate {
namespace {

constexpr char kOwnDescriptors[] = "/proc/self/fd/";
// A new process finds the copy of a path by its name, which is this prefix and the path's hash.
constexpr char kCopyPrefix[] = "quorate-input-";
// More than any settings or certificates. It ends the copy of an endless input, such as /dev/zero.
constexpr std::size_t kMaxCopyBytes = 16 << 20;

// The target of each open descriptor.
std::map<int, std::string> OpenDescriptors() {
  std::map<int, std::string> targets;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(kOwnDescriptors, error), end; entry != end;
       entry.increment(error)) {
    const auto descriptor = std::strtol(entry->path().filename().c_str(), nullptr, 10);
    targets[static_cast<int>(descriptor)] = std::filesystem::read_symlink(entry->path(), error);
  }
  return targets;
}

bool IsMemoryFile(const std::string& target, const std::string& name_prefix) {
  return target.starts_with("/memfd:" + name_prefix);
}

bool IsReadOnce(const std::string& path) {
  struct stat info{};
  return path == "-" ||
         (stat(path.c_str(), &info) == 0 && (S_ISFIFO(info.st_mode) || S_ISCHR(info.st_mode)));
}

bool CopyInput(int from, int to) {
  std::array<char, 4096> buffer{};
  for (std::size_t total = 0; total < kMaxCopyBytes;) {
    const ssize_t count = read(from, buffer.data(), buffer.size());
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return count == 0;
    if (write(to, buffer.data(), static_cast<std::size_t>(count)) != count) return false;
    total += static_cast<std::size_t>(count);
  }
  return true;
}

// Returns the descriptor of the copy, or -1.
int CopyToMemory(const std::string& path, const std::string& name) {
  const int copy = memfd_create(name.c_str(), MFD_CLOEXEC);
  if (copy < 0) return -1;
  const int input = path == "-" ? STDIN_FILENO : open(path.c_str(), O_RDONLY | O_CLOEXEC);
  const bool copied = input >= 0 && fchmod(copy, S_IRUSR) == 0 && CopyInput(input, copy);
  if (input > STDIN_FILENO) close(input);
  if (copied) return copy;
  close(copy);
  return -1;
}

}  // namespace

// The copy is looked up first, because the pipe may have been removed since.
std::string KeepInput(const std::string& path) {
  const std::string name = kCopyPrefix + std::to_string(std::hash<std::string>()(path)) + ".";
  const std::map<int, std::string> descriptors = OpenDescriptors();
  for (const auto& [descriptor, target] : descriptors) {
    if (IsMemoryFile(target, name)) return kOwnDescriptors + std::to_string(descriptor);
  }
  const bool has_proc = !descriptors.empty();
  const int copy = has_proc && IsReadOnce(path) ? CopyToMemory(path, name) : -1;
  return copy < 0 ? path : kOwnDescriptors + std::to_string(copy);
}

std::vector<int> DescriptorsOfArguments() {
  std::vector<int> descriptors;
  for (const auto& [descriptor, target] : OpenDescriptors()) {
    const bool inherited = descriptor > STDERR_FILENO && fcntl(descriptor, F_GETFD) == 0;
    if (inherited || IsMemoryFile(target, kCopyPrefix)) descriptors.push_back(descriptor);
  }
  return descriptors;
}

}  // namespace quorate
