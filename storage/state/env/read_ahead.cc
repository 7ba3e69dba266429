#include "storage/state/env/read_ahead.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace quorate::storage {
namespace {

using ReadAheadClock = std::chrono::steady_clock;

// A chunk that takes longer than this shows a slow or busy disk.
constexpr std::chrono::milliseconds kSlowChunk{4};
// The time between two checks of a database that does not fit in memory.
constexpr std::chrono::seconds kOversizedPause{1};

// Errors are ignored: a compaction may have deleted the file, and a read that needs the data
// reports any other error.
void LoadChunk(const FileOffset& chunk) {
  const int file = ::open(chunk.path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return;
  struct stat status = {};
  if (::fstat(file, &status) == 0) {
    const auto begin = static_cast<off_t>(chunk.offset);
    const off_t end = std::min(begin + static_cast<off_t>(ReadAhead::kChunkBytes), status.st_size);
    static_cast<void>(::posix_fadvise(file, 0, 0, POSIX_FADV_RANDOM));
    for (off_t at = begin; at < end; at += kMaxAdviceBytes) {
      static_cast<void>(::posix_fadvise(file, at, kMaxAdviceBytes, POSIX_FADV_WILLNEED));
    }
    // The advice only starts the I/O. Reading the last byte waits for it without copying the rest.
    char last = 0;
    [[maybe_unused]] const ssize_t ignored = ::pread(file, &last, 1, end - 1);
  }
  ::close(file);
}

// Returns the time for which a slow disk is then left to the log and to foreground reads.
ReadAheadClock::duration LoadChunkAndGetPause(const FileOffset& chunk) {
  const auto start = ReadAheadClock::now();
  LoadChunk(chunk);
  const auto took = ReadAheadClock::now() - start;
  return took > kSlowChunk ? took : ReadAheadClock::duration::zero();
}

}  // namespace

ReadAhead::ReadAhead(std::function<bool()> fits_in_memory)
    : fits_in_memory_(std::move(fits_in_memory)),
      thread_([this](const std::stop_token& stop) { Run(stop); }) {}

void ReadAhead::Request(FileOffset miss) {
  miss.offset -= miss.offset % kChunkBytes;
  const MutexLock lock(mutex_);
  if (queue_.size() >= kMaxQueued || std::ranges::find(queue_, miss) != queue_.end()) return;
  queue_.push_back(std::move(miss));
  if (queue_.size() == 1) requested_.notify_one();
}

void ReadAhead::Run(const std::stop_token& stop) {
  ::pthread_setname_np(::pthread_self(), "read ahead");
  const auto has_work = [this]() QUORATE_REQUIRES(mutex_) { return !queue_.empty(); };
  const MutexLock lock(mutex_);
  while (requested_.wait(mutex_, stop, has_work) && !stop.stop_requested()) {
    const FileOffset chunk = queue_.front();  // it stays queued, so that it is not requested again
    mutex_.unlock();
    const ReadAheadClock::duration pause =
        fits_in_memory_() ? LoadChunkAndGetPause(chunk) : kOversizedPause;
    mutex_.lock();
    if (pause.count() > 0) requested_.wait_for(mutex_, stop, pause, [] { return false; });
    queue_.pop_front();
  }
}

}  // namespace quorate::storage
