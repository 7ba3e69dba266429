// The simulated descriptors of this process. Functions return negative error numbers.
#pragma once

#include <sys/uio.h>

#include <span>

#include "jepsen/simulator/world/descriptors.h"

namespace quorate::whole {

// Returns a file descriptor for it. A real one reserves the number.
long Install(Descriptor& descriptor, bool nonblocking);
long InstallNew(Descriptor::Object object, bool nonblocking);
// Returns null for a real file or pipe.
Descriptor* FindSimulated(int fd);
// Also returns a stand-in for a real pipe.
Descriptor* FindPollable(int fd);
void Uninstall(int fd);
// Child processes inherit none of them.
void ForgetDescriptors();

bool IsKernelPipe(int fd);
// Waits for a change of the descriptor, or of any real pipe or child process if it is null.
// Another thread may have closed it by then. Returns false if a signal handler has run.
bool AwaitChange(Descriptor* descriptor, Time deadline = kNever);
// Returns once the call that needs these events would not block.
void AwaitKernelPipe(int fd, unsigned events);

// These work on simulated descriptors, and block as the real calls do.
long ReadSimulated(int fd, std::span<const iovec> parts, int flags);
long WriteSimulated(int fd, std::span<const iovec> parts, int flags);

}  // namespace quorate::whole
