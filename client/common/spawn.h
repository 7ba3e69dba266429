// Starts a program in a defined state, whatever the calling process has set up. Thread-safe.
#pragma once

#include <fcntl.h>
#include <spawn.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <expected>
#include <string>
#include <system_error>
#include <vector>

#include "client/common/portability.h"

namespace quorate {

struct SpawnOptions {
  std::vector<std::string> arguments{};    // The first is the path of the program.
  std::vector<std::string> environment{};  // NAME=VALUE
  int input = -1;                          // The descriptor for stdin, or -1 for /dev/null.
  std::string output = "/dev/null";        // stdout and stderr are appended to this file.
  pid_t group = 0;                         // The process group to join, or 0 for a new one.
};

// The program gets default signal handling, and no descriptors except the standard three.
inline std::expected<pid_t, std::error_code> SpawnProcess(SpawnOptions options) {
  const auto pointers = [](std::vector<std::string>& strings) {
    std::vector<char*> list(strings.size() + 1, nullptr);
    for (std::size_t i = 0; i < strings.size(); ++i) list[i] = strings[i].data();
    return list;
  };
  const std::vector<char*> arguments = pointers(options.arguments);
  const std::vector<char*> environment = pointers(options.environment);

  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  if (options.input >= 0) {
    posix_spawn_file_actions_adddup2(&files, options.input, STDIN_FILENO);
  } else {
    posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  }
  posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, options.output.c_str(),
                                   O_WRONLY | O_CREAT | O_APPEND, S_IRUSR | S_IWUSR);
  posix_spawn_file_actions_adddup2(&files, STDOUT_FILENO, STDERR_FILENO);
  portability::CloseOnSpawnFrom(files, STDERR_FILENO + 1);

  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigfillset(&signals);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setpgroup(&attributes, options.group);
  posix_spawnattr_setflags(&attributes,
                           POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP);

  pid_t pid = 0;
  const int error =
      posix_spawn(&pid, arguments[0], &files, &attributes, arguments.data(), environment.data());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (error != 0) return std::unexpected(std::error_code(error, std::generic_category()));
  return pid;
}

// Waits until a child process has exited.
inline void ReapProcess(pid_t pid) {
  while (::waitpid(pid, nullptr, 0) < 0 && errno == EINTR) continue;
}

}  // namespace quorate
