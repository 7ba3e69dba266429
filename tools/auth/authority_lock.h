// Serializes the commands that change the files of one certificate authority.
#pragma once

#include <string>

namespace quorate::tools {

// The lock has a file of its own, because all other files are replaced or may not exist yet.
class AuthorityLock {
 public:
  // Waits for the lock.
  explicit AuthorityLock(const std::string& directory);
  // Removes the lock's file.
  ~AuthorityLock();
  AuthorityLock(const AuthorityLock&) = delete;
  AuthorityLock& operator=(const AuthorityLock&) = delete;

  // Empty if the lock is held.
  const std::string& error() const { return error_; }

 private:
  std::string path_;
  std::string error_;
  int descriptor_ = -1;
};

}  // namespace quorate::tools
