// A temporary directory that is removed even if its process is killed.
#pragma once

#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include "client/common/parse.h"
#include "client/common/portability.h"
#include "client/common/spawn.h"

namespace quorate {

// A watchdog process waits for the end of a socket that this process holds. It then kills its own
// process group and removes the directory. Unlike PR_SET_PDEATHSIG, this does not depend on the
// lifetime of a thread.
class ScratchDirectory {
 public:
  // Creates PREFIX-XXXXXX in $TMPDIR, or in /tmp.
  static Parsed<std::unique_ptr<ScratchDirectory>> Create(const std::string& prefix) {
    const char* const variable = std::getenv("TMPDIR");
    const std::string parent = variable != nullptr && *variable != '\0' ? variable : "/tmp";
    auto directory = CreateIn(parent, prefix);
    if (!directory) directory.error() += ". Set TMPDIR to a writable directory";
    return directory;
  }

  static Parsed<std::unique_ptr<ScratchDirectory>> CreateIn(const std::string& parent,
                                                            const std::string& prefix) {
    std::error_code ignored;
    std::string path = std::filesystem::absolute(parent, ignored) / (prefix + "-XXXXXX");
    if (::mkdtemp(path.data()) == nullptr) {
      return std::unexpected("cannot create a temporary directory in " + parent + ": " +
                             std::generic_category().message(errno));
    }
    std::unique_ptr<ScratchDirectory> directory(new ScratchDirectory(std::move(path)));
    directory->StartWatchdog();
    return directory;
  }

  ~ScratchDirectory() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
    if (socket_ < 0) return;
    ::shutdown(socket_, SHUT_WR);
    char byte = 0;
    while (::read(socket_, &byte, 1) < 0 && errno == EINTR) continue;  // until the watchdog exits
    ::close(socket_);
  }
  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;

  const std::string& path() const { return path_; }
  // Processes in this group are killed before the watchdog removes the directory. It is 0 on a
  // system without /bin/sh, where only the destructor cleans up.
  pid_t process_group() const { return group_; }

 private:
  explicit ScratchDirectory(std::string path) : path_(std::move(path)) {}

  // The watchdog runs in the background of a shell that exits at once. It thus survives a test
  // runner that kills a whole process tree. SIGALRM ends the other members of its group.
  void StartWatchdog() {
    constexpr const char* kScript =
        "trap '' ALRM HUP INT TERM; exec 3<&0; { read -r line <&3; kill -s ALRM 0; "
        "rm -rf \"$1\" || { sleep 1; rm -rf \"$1\"; }; kill -s KILL 0; } &";
    int ends[2];
    if (portability::OpenSocketPair(ends) != 0) return;
    const auto shell = SpawnProcess({.arguments = {"/bin/sh", "-c", kScript, "watchdog", path_},
                                     .environment = {"PATH=/usr/bin:/bin"},
                                     .input = ends[1]});
    ::close(ends[1]);
    socket_ = ends[0];
    if (!shell) return;
    ReapProcess(*shell);
    group_ = *shell;
  }

  const std::string path_;
  int socket_ = -1;
  pid_t group_ = 0;
};

}  // namespace quorate
