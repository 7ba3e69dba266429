// The process between `quorate` and its command. It kills all descendants if `quorate` dies.
#pragma once

#include <sys/types.h>

#include <functional>

namespace quorate::tools {

// It does not contain "quorate", so that `pkill -KILL -f quorate` leaves the supervisor running.
inline constexpr const char* kSupervisorName = "q-supervisor";

// Call this in a new child of `owner`, with all signals blocked. It allocates memory, which glibc
// allows after fork(). `exec` runs in a further process, and returns only if it fails.
//
// `reports` is the write end of a pipe. It receives two ints: the command's process ID, and later
// its wait status. Once the read end is closed, the supervisor kills every descendant that it may
// signal. It exits when none is left. If it is killed itself while the command runs, the
// command and its process group die with it.
[[noreturn]] void RunSupervisor(pid_t owner, int reports,
                                const std::function<void()>& exec) noexcept;

}  // namespace quorate::tools
