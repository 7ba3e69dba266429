#include "storage/files/copy_on_write.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/vfs.h>
#include <unistd.h>

namespace quorate::storage {
namespace {

// Magic numbers that are missing from <linux/magic.h>, at least on Debian 12.
constexpr auto kZfs = 0x2fc12fc1U;
constexpr auto kBcachefs = 0xca451a4eU;

bool SetNoCow(int directory) {
  int flags = 0;
  if (::ioctl(directory, FS_IOC_GETFLAGS, &flags) != 0) return false;
  if ((flags & FS_NOCOW_FL) != 0) return true;
  flags |= FS_NOCOW_FL;
  return ::ioctl(directory, FS_IOC_SETFLAGS, &flags) == 0;
}

}  // namespace

bool DisableCopyOnWrite(const std::string& directory) {
  struct statfs system{};
  if (::statfs(directory.c_str(), &system) != 0) return true;  // the first write reports the error
  const auto type = static_cast<unsigned>(system.f_type);
  if (type == kZfs || type == kBcachefs) return false;
  if (type != BTRFS_SUPER_MAGIC) return true;
  const int descriptor = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) return false;
  const bool set = SetNoCow(descriptor);
  ::close(descriptor);
  return set;
}

}  // namespace quorate::storage
