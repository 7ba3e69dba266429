#include "tools/backup/read_back.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstdint>
#include <string_view>

#include "storage/files/backup.h"
#include "tools/common/progress.h"

namespace quorate::tools {
namespace {

// This affects only pages that have been synced.
void EvictFromPageCache(const std::string& path) {
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return;
  ::posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED);
  ::close(descriptor);
}

}  // namespace

storage::Status ReadBackBackup(storage::FileSystem& files, const std::string& path) {
  EvictFromPageCache(path);
  const auto file = files.Open(path, storage::OpenMode::kReadOnly);
  if (!file) return storage::Forward(file);
  const auto contents = storage::OpenBackup(**file);
  if (!contents) return storage::Forward(contents);
  Progress progress("verifying", contents->manifest.bytes(), /*verbose=*/false, " MiB");
  std::uint64_t done = 0;
  const auto count = [&](std::uint64_t /*offset*/, std::string_view bytes) {
    done += bytes.size();
    progress.Update(done >> 20, done);
    return storage::Status();
  };
  for (const storage::SnapshotFile& part : contents->manifest.files) {
    QUORATE_RETURN_IF_ERROR(
        storage::ReadBackedUp(**file, part, contents->files_begin + done, count));
  }
  EvictFromPageCache(path);  // A node on this machine has a better use for the memory.
  return {};
}

}  // namespace quorate::tools
