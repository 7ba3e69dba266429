#include "tests/controls/linked_bugs.h"

#include <sys/stat.h>

#include <memory>
#include <utility>
#include <vector>

#include "base/progress.h"
#include "raft/injected_bugs.h"
#include "storage/state/db/merged_cursor.h"
#include "storage/state/db/state_reader.h"

namespace quorate::storage {
namespace {

bool view_may_expire = false;
bool skips_directory_syncs = false;

}  // namespace

void InjectExpiredView() {
  view_may_expire = true;
}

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

// The linker prefers this definition to the library's.
// If a flush expires the view between its creation and its use, the command misses the keys that
// are only in memory, and this replica diverges.
Result<std::unique_ptr<Cursor>> StateReader::NewCursor(Family family, std::string_view first,
                                                       std::string_view last) const {
  MemtableLayers::Stack stack = layers_->Current();
  stack.at.index = Memtable::kNewest;
  if (view_may_expire && !MemtableLayers::View(layers_, [] {}).stack())
    stack.layers = {std::make_shared<Layer>(1)};
  return std::make_unique<MergedCursor>(std::move(stack), engine_, family, rocksdb::ReadOptions(),
                                        first, last,
                                        view_may_expire ? nullptr : &layers_->EmptySpansOf(family),
                                        view_may_expire ? nullptr : SpareOf(family));
}

}  // namespace quorate::storage
