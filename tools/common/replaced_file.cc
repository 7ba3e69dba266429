#include "tools/common/replaced_file.h"

#include <fcntl.h>
#include <linux/limits.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <filesystem>
#include <system_error>

#include "tools/common/output.h"

namespace quorate::tools {
namespace {

bool CopyAccessList(const std::string& path, int descriptor) {
  constexpr const char* kAttribute = "system.posix_acl_access";
  std::string list(XATTR_SIZE_MAX, '\0');
  const ssize_t size = ::getxattr(path.c_str(), kAttribute, list.data(), list.size());
  ::fremovexattr(descriptor, kAttribute);  // The directory may have a default ACL.
  return size <= 0 ||
         ::fsetxattr(descriptor, kAttribute, list.data(), static_cast<std::size_t>(size), 0) == 0;
}

bool CopyPermissions(const std::string& path, const struct stat& old, int descriptor) {
  const bool group = ::fchown(descriptor, static_cast<uid_t>(-1), old.st_gid) == 0 &&
                     CopyAccessList(path, descriptor);
  const bool mode = ::fchmod(descriptor, old.st_mode & (group ? 0777U : 0707U)) == 0;
  const bool owner = ::fchown(descriptor, old.st_uid, static_cast<gid_t>(-1)) == 0;
  return ::fsync(descriptor) == 0 && group && mode && owner;
}

}  // namespace

Parsed<std::string> FindFileToReplace(const std::string& path) {
  std::error_code error;
  const auto status = std::filesystem::symlink_status(path, error);
  if (!exists(status) || is_regular_file(status)) return path;
  if (std::filesystem::is_regular_file(path, error)) {
    const std::filesystem::path target = std::filesystem::canonical(path, error);
    if (!error) return target.string();
  }
  return std::unexpected(path + " is not a regular file or a link to one");
}

void InheritPermissions(const std::string& path, const std::string& replacement) {
  struct stat old{};
  if (::stat(path.c_str(), &old) != 0) return;
  const int descriptor = ::open(replacement.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
  if (descriptor < 0 || !CopyPermissions(path, old, descriptor)) {
    PrintError("warning: this user cannot preserve the owner, group or mode of " + path +
               ". Check who can read the new file");
  }
  if (descriptor >= 0) ::close(descriptor);
}

}  // namespace quorate::tools
