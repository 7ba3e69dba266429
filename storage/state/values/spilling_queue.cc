#include "storage/state/values/spilling_queue.h"

#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <functional>

#include "base/crc32c.h"
#include "base/little_endian.h"

namespace quorate::storage {
namespace {

// Together, these two bound the memory for reading the file.
constexpr std::size_t kMaxSpilledRuns = 512;
constexpr std::size_t kSpillBufferBytes = 8 << 10;
// The file takes at most a sixteenth of the free space beyond this reserve, which the node needs.
constexpr std::uint64_t kSpillReserveBytes = 512 << 20;
constexpr std::uint64_t kFreeBytesPerSpilledByte = 16;
// The memory of a string and of its allocation, besides its contents.
constexpr std::size_t kQueuedItemOverhead = 64;
// With a seed of 0, zeros would pass for empty items.
constexpr std::uint32_t kSpillSeed = 1;

struct SpilledHeader {
  std::uint32_t bytes;
  std::uint32_t checksum;
};

}  // namespace

void SpillingQueue::Push(std::string item) {
  unwritten_bytes_ += item.size() + kQueuedItemOverhead;
  unwritten_.push_back(std::move(item));
  std::ranges::push_heap(unwritten_, std::greater());
  if (unwritten_bytes_ >= run_bytes_) full_ = runs_.size() == kMaxSpilledRuns || !WriteRun();
}

Result<std::string> SpillingQueue::Pop() {
  std::string item;
  if (runs_.empty() || (!unwritten_.empty() && unwritten_.front() < runs_.begin()->first)) {
    std::ranges::pop_heap(unwritten_, std::greater());
    item = std::move(unwritten_.back());
    unwritten_.pop_back();
    unwritten_bytes_ -= item.size() + kQueuedItemOverhead;
  } else {
    auto smallest = runs_.extract(runs_.begin());
    item = std::move(smallest.key());
    QUORATE_RETURN_IF_ERROR(Advance(std::move(smallest.mapped())));
  }
  if (empty()) {
    CloseFile();
    full_ = false;
  }
  return item;
}

// A sorted list is still a heap, so a failure loses no item.
bool SpillingQueue::WriteRun() {
  std::ranges::sort(unwritten_);
  std::string bytes;
  bytes.reserve(unwritten_bytes_);
  for (std::size_t i = 1; i < unwritten_.size(); ++i) {
    const std::string& item = unwritten_[i];
    AppendInt(bytes,
              SpilledHeader{static_cast<std::uint32_t>(item.size()), Crc32c(item, kSpillSeed)});
    bytes += item;
  }
  const std::uint64_t begin = file_bytes_;
  if (!Append(bytes)) return false;
  runs_.emplace(std::move(unwritten_.front()), Run{begin, file_bytes_});
  unwritten_.clear();
  unwritten_bytes_ = 0;
  return true;
}

// Many dirty pages would delay the fsyncs of the log, so each run is synced.
bool SpillingQueue::Append(const std::string& bytes) {
  if (file_ < 0) file_ = ::open(directory_.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
  struct statvfs disk = {};
  if (file_ < 0 || ::statvfs(directory_.c_str(), &disk) != 0) return false;
  const std::uint64_t end = file_bytes_ + bytes.size();
  const std::uint64_t free_bytes = std::uint64_t{disk.f_bavail} * disk.f_frsize;
  if (free_bytes < kSpillReserveBytes + kFreeBytesPerSpilledByte * end) return false;
  const ssize_t done = ::pwrite(file_, bytes.data(), bytes.size(), static_cast<off_t>(file_bytes_));
  if (done != std::ssize(bytes) || ::fdatasync(file_) != 0) return false;
  file_bytes_ = end;
  return true;
}

// Returns false unless the run's buffer then has at least `bytes`.
bool SpillingQueue::Fill(Run& run, std::size_t bytes) const {
  const std::size_t had = run.buffer.size();
  if (had >= bytes) return true;
  const auto more =
      std::min<std::uint64_t>(std::max(bytes, kSpillBufferBytes) - had, run.end - run.offset);
  run.buffer.resize(had + more);
  const ssize_t got = ::pread(file_, run.buffer.data() + had, more, static_cast<off_t>(run.offset));
  run.offset += more;
  return std::cmp_equal(got, more) && run.buffer.size() >= bytes;
}

// A damaged file is not reported as kCorrupt, which would blame the database.
Status SpillingQueue::Advance(Run run) {
  const auto fail = [] { return Fail(ErrorCode::kIo, "a temporary file cannot be read back"); };
  if (run.buffer.empty() && run.offset == run.end) return {};
  if (!Fill(run, sizeof(SpilledHeader))) return fail();
  const auto header = LoadInt<SpilledHeader>(run.buffer);
  if (!Fill(run, sizeof(header) + header.bytes)) return fail();
  std::string item = run.buffer.substr(sizeof(header), header.bytes);
  if (Crc32c(item, kSpillSeed) != header.checksum) return fail();
  run.buffer.erase(0, sizeof(header) + header.bytes);
  runs_.emplace(std::move(item), std::move(run));
  return {};
}

void SpillingQueue::CloseFile() {
  if (file_ >= 0) ::close(std::exchange(file_, -1));
  file_bytes_ = 0;
}

}  // namespace quorate::storage
