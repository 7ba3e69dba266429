#include "jepsen/simulator/library/power_cut.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>

#include "jepsen/simulator/library/turn.h"

namespace quorate::whole {
namespace {

namespace fs = std::filesystem;

constexpr std::int64_t kSectorBytes = 512;

std::uint64_t InodeOf(const fs::path& path) {
  struct stat status{};
  return Syscall(SYS_stat, path.c_str(), &status) == 0 ? status.st_ino : 0;
}

// The durable entries of each directory are mirrored here, under its inode number. A file is a hard
// link, and a subdirectory is a symbolic link to its own mirror.
fs::path MirrorsOf(MachineId machine) {
  return fs::path(RootDirectory()) / "durable" / std::to_string(machine);
}

// Maps each name to its inode number and type.
using Entries = std::map<std::string, std::pair<std::uint64_t, unsigned char>>;

Entries List(const fs::path& directory) {
  Entries entries;
  DIR* const stream = ::opendir(directory.c_str());
  if (stream == nullptr) return entries;
  while (const dirent* const entry = ::readdir(stream))
    entries[entry->d_name] = {entry->d_ino, entry->d_type};
  ::closedir(stream);
  entries.erase(".");
  entries.erase("..");
  return entries;
}

void Mirror(MachineId machine, const fs::path& directory) {
  const fs::path mirror = MirrorsOf(machine) / std::to_string(InodeOf(directory));
  fs::create_directories(mirror);
  Entries added = List(directory);
  for (const auto& [name, old] : List(mirror)) {
    if (const auto now = added.find(name); now != added.end() && now->second == old) {
      added.erase(now);
    } else {
      fs::remove(mirror / name);
    }
  }
  for (const auto& [name, entry] : added) {
    if (entry.second == DT_DIR)
      fs::create_symlink(MirrorsOf(machine) / std::to_string(entry.first), mirror / name);
    if (entry.second == DT_REG) fs::create_hard_link(directory / name, mirror / name);
  }
}

// A directory that has moved can be in two mirrors, but is restored only once.
void Restore(const fs::path& mirror, const fs::path& directory, std::set<fs::path>& restored) {
  fs::create_directory(directory);
  std::map<std::string, fs::path> subdirectories;
  for (const auto& [name, entry] : List(mirror)) {
    if (entry.second == DT_REG) {
      fs::create_hard_link(mirror / name, directory / name);
    } else if (const fs::path inner = fs::read_symlink(mirror / name);
               restored.insert(inner).second) {
      subdirectories[name] = inner;
    }
  }
  for (const auto& [name, inner] : subdirectories) Restore(inner, directory / name, restored);
}

void Undo(long fd, const UnsyncedChange& change, bool torn, Chance& chance) {
  std::int64_t offset = change.offset;
  for (std::string_view rest = change.replaced; !rest.empty();) {
    const std::string_view part =
        torn ? rest.substr(0, static_cast<std::size_t>(kSectorBytes - offset % kSectorBytes))
             : rest;
    if (!torn || chance.OneIn(2)) Syscall(SYS_pwrite64, fd, part.data(), part.size(), offset);
    offset += std::ssize(part);
    rest.remove_prefix(part.size());
  }
  const auto appended = static_cast<std::uint64_t>(
      std::max<std::int64_t>(0, change.offset + change.written - change.old_size));
  Syscall(SYS_ftruncate, fd,
          change.old_size + static_cast<std::int64_t>(torn ? chance.Below(appended) : 0));
}

void UndoSome(const fs::path& file, std::span<const UnsyncedChange> changes, Chance& chance) {
  const std::size_t kept = chance.OneIn(2) ? 0 : chance.Below(changes.size() + 1);
  const long fd = Syscall(SYS_open, file.c_str(), O_WRONLY);
  for (std::size_t at = changes.size(); at-- > kept;) {
    Undo(fd, changes[at], at == kept && changes[at].written != 0 && chance.OneIn(2), chance);
  }
  Syscall(SYS_close, fd);
}

// Afterwards, all that is left of the directory is durable.
void Settle(MachineId machine, const fs::path& directory) {
  World& world = TheWorld();
  for (const auto& [name, entry] : List(directory)) {
    if (entry.second == DT_DIR) Settle(machine, directory / name);
    if (const auto changes = world.machines[machine].disk.unsynced.extract(entry.first)) {
      UndoSome(directory / name, changes.mapped(), world.disk);
    }
  }
  Mirror(machine, directory);
}

std::string PathOf(int fd) {
  return "/proc/self/fd/" + std::to_string(fd);
}

}  // namespace

void RememberChange(Disk& disk, int fd, std::uint64_t inode, UnsyncedChange change,
                    std::int64_t replaced) {
  if (replaced > 0) {  // `fd` may be write-only, or need aligned buffers.
    change.replaced.resize(static_cast<std::size_t>(replaced));
    const long reader = Syscall(SYS_open, PathOf(fd).c_str(), O_RDONLY);
    Syscall(SYS_pread64, reader, change.replaced.data(), replaced, change.offset);
    Syscall(SYS_close, reader);
  }
  disk.unsynced[inode].push_back(std::move(change));
}

void RememberEntries(MachineId machine, int directory_fd) {
  Mirror(machine, PathOf(directory_fd));
}

// Either all unsynced entries are lost or none, because a rename between directories is atomic.
void LoseUnsynced(MachineId machine, const fs::path& data) {
  if (!fs::exists(data)) return;
  if (!TheWorld().disk.OneIn(4)) {
    const fs::path mirror = MirrorsOf(machine) / std::to_string(InodeOf(data));
    fs::remove_all(data);
    std::set<fs::path> restored;
    Restore(mirror, data, restored);
  }
  fs::remove_all(MirrorsOf(machine));
  Settle(machine, data);
  TheWorld().machines[machine].disk.unsynced.clear();
}

}  // namespace quorate::whole
