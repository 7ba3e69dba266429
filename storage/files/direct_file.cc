#include "storage/files/direct_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <span>

namespace quorate::storage {
namespace {

constexpr std::uint64_t PageBegin(std::uint64_t offset) {
  return offset / DirectFile::kPageBytes * DirectFile::kPageBytes;
}

constexpr std::uint64_t PageEnd(std::uint64_t offset) {
  return PageBegin(offset + DirectFile::kPageBytes - 1);
}

// A page-aligned buffer.
class AlignedBuffer {
 public:
  explicit AlignedBuffer(std::size_t bytes)
      : memory_(std::make_unique_for_overwrite<char[]>(bytes + DirectFile::kPageBytes)) {
    void* begin = memory_.get();
    std::size_t space = bytes + DirectFile::kPageBytes;
    bytes_ = {static_cast<char*>(std::align(DirectFile::kPageBytes, bytes, begin, space)), bytes};
  }
  std::span<char> bytes() const { return bytes_; }

 private:
  std::unique_ptr<char[]> memory_;
  std::span<char> bytes_;
};

// `transfer` is pread or pwrite.
template <typename Transfer>
int TransferAll(Transfer transfer, int fd, std::span<char> bytes, std::uint64_t offset) {
  while (!bytes.empty()) {
    const ssize_t done = transfer(fd, bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (done < 0 && errno == EINTR) continue;
    if (done <= 0) return done < 0 ? errno : EIO;  // EIO: the file has shrunk
    offset += static_cast<std::uint64_t>(done);
    bytes = bytes.subspan(static_cast<std::size_t>(done));
  }
  return 0;
}

}  // namespace

std::unique_ptr<DirectFile> DirectFile::Reopen(int fd) {
  struct stat status{};
  if (::fstat(fd, &status) != 0) return nullptr;
  const auto size = static_cast<std::uint64_t>(status.st_size);
  if (size == 0 || PageBegin(size) != size) return nullptr;
  // The file may have been renamed, so it is opened through its descriptor.
  const std::string path = "/proc/self/fd/" + std::to_string(fd);
  const int direct_fd = ::open(path.c_str(), O_RDWR | O_DIRECT | O_CLOEXEC);
  if (direct_fd < 0) return nullptr;
  auto file = std::make_unique<DirectFile>(direct_fd, size);
  // A disk whose sectors are larger than a page fails only at the first transfer.
  std::string byte;
  if (file->Read(0, 1, byte) != 0) return nullptr;
  return file;
}

DirectFile::~DirectFile() {
  ::close(fd_);
}

int DirectFile::Read(std::uint64_t offset, std::size_t bytes, std::string& data) const {
  data.clear();
  if (offset >= size_ || bytes == 0) return 0;
  bytes = std::min<std::uint64_t>(bytes, size_ - offset);
  const std::uint64_t begin = PageBegin(offset);
  const AlignedBuffer pages(PageEnd(offset + bytes) - begin);
  if (const int error = TransferAll(::pread, fd_, pages.bytes(), begin)) return error;
  data.assign(pages.bytes().data() + (offset - begin), bytes);
  return 0;
}

int DirectFile::Write(std::uint64_t offset, std::string_view data) {
  const std::uint64_t begin = PageBegin(offset);
  const std::uint64_t end = offset + data.size();
  if (offset != end_) {
    InvalidateTail();
    if (const int error = Read(begin, offset - begin, tail_)) return error;
    end_ = offset;
  }
  const AlignedBuffer pages(PageEnd(end) - begin);
  const std::span<char> bytes = pages.bytes();
  std::size_t filled = tail_.copy(bytes.data(), tail_.size());
  filled += data.copy(bytes.data() + filled, data.size());
  std::fill_n(bytes.data() + filled, bytes.size() - filled, '\0');
  if (const int error = TransferAll(::pwrite, fd_, bytes, begin)) return error;
  tail_.assign(bytes.data() + (PageBegin(end) - begin), end - PageBegin(end));
  end_ = end;
  return 0;
}

}  // namespace quorate::storage
