// Lets the disk serve many independent reads at once, without further threads.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>

#include "storage/state/env/disk_reads.h"

namespace quorate::storage {

// Loads the data that read(0) to read(count - 1) need into the page cache. Each may be called
// several times, must ignore errors, and must have no effect, not even on counted work. It returns
// the bytes that it got, and the loading ends after a few MiB. Does nothing under NoWaiting.
void OverlapReads(std::size_t count, const std::function<std::size_t(std::size_t)>& read);

// Decides when a series of reads looks ahead, and how far. A series that never waits for the disk
// never looks ahead. For one thread.
class ReadWindow {
 public:
  // Returns read(). If the previous read had to wait, it first calls look_ahead(n), which passes up
  // to n reads to OverlapReads(), beginning with this one, and returns their number.
  template <typename LookAhead, typename ReadOne>
  auto Read(const LookAhead& look_ahead, const ReadOne& read) {
    if (waited_ && reads_ >= next_look_) {
      next_look_ =
          reads_ + look_ahead(std::clamp(kGrowth * reads_, kMinReads, kMaxReads)) / kGrowth;
    }
    const std::uint64_t waits = DiskWaitsOfThread();
    auto result = read();
    waited_ = DiskWaitsOfThread() != waits;
    ++reads_;
    return result;
  }
  // Like Read(), for the element at `position` of a list. touch(i) reads element i for
  // OverlapReads().
  template <typename Touch, typename ReadOne>
  auto ReadInList(std::size_t position, std::size_t size, const Touch& touch, const ReadOne& read) {
    const auto look_ahead = [&](std::size_t count) {
      count = std::min(count, size - position);
      OverlapReads(count, [&](std::size_t ahead) { return touch(position + ahead); });
      return count;
    };
    return Read(look_ahead, read);
  }

 private:
  // The series may end at any time, so the window is at most this multiple of the reads so far.
  static constexpr std::size_t kGrowth = 4;
  static constexpr std::size_t kMinReads = 16;
  // More would fill a usual device queue, in which the log's writes would then wait.
  static constexpr std::size_t kMaxReads = 128;

  std::size_t reads_ = 0;
  std::size_t next_look_ = 0;  // bounds the wasted work if looking ahead does not help
  bool waited_ = false;
};

}  // namespace quorate::storage
