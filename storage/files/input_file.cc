#include "storage/files/input_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <system_error>
#include <vector>

namespace quorate::storage {
namespace {

std::string PathOf(int file) {
  return "/proc/self/fd/" + std::to_string(file);
}

std::unexpected<Error> FailWithErrno(const std::string& what) {
  return Fail(ErrorCode::kIo, what + ": " + std::generic_category().message(errno));
}

Status CopyStdin(int copy) {
  std::vector<char> buffer(std::size_t{1} << 20);
  for (;;) {
    const ssize_t read = ::read(STDIN_FILENO, buffer.data(), buffer.size());
    if (read < 0 && errno == EINTR) continue;
    if (read < 0) return FailWithErrno("cannot read stdin");
    if (read == 0) return {};
    for (ssize_t at = 0; at < read;) {
      const ssize_t written =
          ::write(copy, buffer.data() + at, static_cast<std::size_t>(read - at));
      if (written < 0 && errno != EINTR)
        return FailWithErrno("cannot copy stdin to a temporary file");
      at += written > 0 ? written : 0;
    }
  }
}

}  // namespace

Result<std::unique_ptr<File>> OpenInput(FileSystem& files, const std::string& path) {
  if (path != "-") return files.Open(path, OpenMode::kReadOnly);
  struct stat info{};
  if (::fstat(STDIN_FILENO, &info) == 0 && S_ISREG(info.st_mode)) {
    return files.Open(PathOf(STDIN_FILENO), OpenMode::kReadOnly);
  }
  const char* tmpdir = std::getenv("TMPDIR");  // NOLINT(concurrency-mt-unsafe)
  const std::string directory = tmpdir != nullptr && *tmpdir != '\0' ? tmpdir : "/var/tmp";
  const int copy = ::open(directory.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
  if (copy < 0) return FailWithErrno("cannot create a file in " + directory);
  const Status copied = CopyStdin(copy);
  // The File has its own descriptor, which keeps the unnamed file alive.
  auto file = copied ? files.Open(PathOf(copy), OpenMode::kReadOnly) : Forward(copied);
  ::close(copy);
  return file;
}

}  // namespace quorate::storage
