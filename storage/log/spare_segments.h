// Files that wait to become the next segment.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "storage/log/segment.h"

namespace quorate::storage {

// At most two, under temporary names: one prepared ahead of use, and one that has left the log.
// With room for the second a busy log is written over the same few files again and again; with one
// only, which of the two came first would decide whether 64 MiB are filled with zeros and as many
// removed. Thread-safe.
class SpareSegments {
 public:
  // `bytes`: what an ordinary segment takes.
  SpareSegments(FileSystem& files, const std::string& directory, std::uint64_t bytes)
      : files_(files), directory_(directory), bytes_(bytes) {}

  // Once true, it stays so until Name() takes the last one, or a larger one finds no room.
  bool Ready() const { return capacity_ > 0; }
  std::uint64_t capacity() const { return capacity_; }  // of the largest; 0 if there is none
  std::uint64_t disk_bytes() const { return disk_bytes_; }
  std::uint64_t recycled() const { return recycled_count_; }  // how many Recycle() took in

  // Makes an ordinary one unless there is one. Its leisure ends when the log's writer waits for it.
  // kNoSpace leaves none that was prepared.
  Status PrepareAhead(const HasLeisure& has_leisure);
  // Likewise one of at least `capacity` bytes, as quickly as can be. For the log's writer, like
  // Name().
  Status PrepareNow(std::uint64_t capacity);
  // Takes in the file of a segment that has left the log. False, and nothing done, if there is one
  // already, if a reader still has the file open, if it is not of ordinary size, or if there is no
  // room for another name.
  Result<bool> Recycle(Segment segment);
  // Makes a spare the segment `sequence`, of at least header.capacity bytes; makes one first if
  // need be. Only kNoSpace leaves the log as it was.
  Result<Segment> Name(std::uint32_t sequence, SegmentHeader header, Place previous_end);
  // From now on at most one; or again two.
  void SaveSpace(bool save);

 private:
  struct Spare {
    std::shared_ptr<File> file;
    std::uint64_t capacity = 0;
  };

  std::unique_lock<std::mutex> LockInAHurry();
  Status PrepareLocked(std::uint64_t capacity, const HasLeisure& has_leisure);
  void NoteSizes();

  FileSystem& files_;
  const std::string directory_;
  const std::uint64_t bytes_;

  std::mutex mutex_;  // also over the temporary names
  Spare prepared_;
  Spare recycled_;
  bool saving_ = false;
  std::atomic<bool> awaited_{false};  // the writer waits for the mutex
  std::atomic<std::uint64_t> capacity_{0};
  std::atomic<std::uint64_t> disk_bytes_{0};
  std::atomic<std::uint64_t> recycled_count_{0};
};

}  // namespace quorate::storage
