#include "tests/controls/linked_bugs.h"

#include <sys/stat.h>

#include <vector>

#include "base/progress.h"
#include "raft/injected_bugs.h"

namespace quorate::storage {
namespace {

bool skips_directory_syncs = false;

}  // namespace

void InjectNoDirectorySync() {
  skips_directory_syncs = true;
}

// The linker's option --wrap defines these two symbols.
int RealSync(int fd) asm("__real_fsync");
int WrappedSync(int fd) asm("__wrap_fsync");

int WrappedSync(int fd) {
  struct stat status {};
  return skips_directory_syncs && ::fstat(fd, &status) == 0 && S_ISDIR(status.st_mode)
             ? 0
             : RealSync(fd);
}

// The server's own code is not compiled again for this program, so its call is wrapped too.
using Samples = std::vector<WatchedThread::Sample>;
Samples RealSampleAll() asm("__real__ZN7quorate13WatchedThread9SampleAllEv");
Samples WrappedSampleAll() asm("__wrap__ZN7quorate13WatchedThread9SampleAllEv");

Samples WrappedSampleAll() {
  QUORATE_INJECTED_BUG(kUnwatchedThreads) return {};
  return RealSampleAll();
}

}  // namespace quorate::storage
