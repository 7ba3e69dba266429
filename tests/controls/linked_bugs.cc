#include "tests/controls/linked_bugs.h"

#include <sys/stat.h>

#include <string_view>
#include <vector>

#include "base/progress.h"
#include "quorate/level.h"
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
  struct stat status{};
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
  Samples samples = RealSampleAll();
  NoteStalledThreads(samples);
  return samples;
}

}  // namespace quorate::storage

namespace quorate {

// The HTTP and etcd ports parse their read levels with this function of the client library.
Result<Level> RealParseLevel(std::string_view text) asm("__real_" QUORATE_PARSE_LEVEL);
Result<Level> WrappedParseLevel(std::string_view text) asm("__wrap_" QUORATE_PARSE_LEVEL);

Result<Level> WrappedParseLevel(std::string_view text) {
  Result<Level> level = RealParseLevel(text);
  QUORATE_INJECTED_BUG(kIgnoredToken) {
    if (level) level->token.reset();
  }
  if (level) ApplyReadFloor(*level);
  return level;
}

}  // namespace quorate
