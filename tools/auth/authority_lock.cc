#include "tools/auth/authority_lock.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

namespace quorate::tools {
namespace {

// The previous holder removes the file for which the others are waiting.
bool IsStillAtPath(int descriptor, const std::string& path) {
  struct stat opened{};
  struct stat named{};
  return ::fstat(descriptor, &opened) == 0 && ::stat(path.c_str(), &named) == 0 &&
         opened.st_ino == named.st_ino;
}

}  // namespace

AuthorityLock::AuthorityLock(const std::string& directory) : path_(directory + "/.authority.lock") {
  while (error_.empty()) {
    descriptor_ = ::open(path_.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0660);
    if (descriptor_ >= 0 && ::flock(descriptor_, LOCK_EX) == 0) {
      if (IsStillAtPath(descriptor_, path_)) return;
    } else if (errno != EINTR) {
      error_ = "cannot lock " + path_ + ": " + std::strerror(errno);
    }
    if (descriptor_ >= 0) ::close(descriptor_);
  }
}

AuthorityLock::~AuthorityLock() {
  if (!error_.empty()) return;
  ::unlink(path_.c_str());
  ::close(descriptor_);
}

}  // namespace quorate::tools
