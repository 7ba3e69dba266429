// A priority queue of short strings that keeps most of them in a temporary file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"

namespace quorate::storage {

// Unlike a Sorter, it is read step by step, and it still works without disk space. For one thread.
class SpillingQueue {
 public:
  // It uses `run_bytes` of memory, and up to 4 MiB to read its file, which has no name.
  SpillingQueue(std::string directory, std::size_t run_bytes)
      : directory_(std::move(directory)), run_bytes_(run_bytes) {}
  ~SpillingQueue() { CloseFile(); }
  SpillingQueue(const SpillingQueue&) = delete;
  SpillingQueue& operator=(const SpillingQueue&) = delete;

  bool empty() const { return unwritten_.empty() && runs_.empty(); }
  // Becomes true when the file cannot grow, and stays true until the queue is empty.
  bool full() const { return full_; }
  // Requires !full().
  void Push(std::string item);
  // Removes the smallest item. Requires !empty(). The queue is unusable after an error.
  Result<std::string> Pop();

 private:
  // The unread items of a sorted part of the file, each as: size u32 | crc32c u32 | bytes.
  struct Run {
    std::uint64_t offset = 0;
    std::uint64_t end = 0;
    std::string buffer{};  // the bytes before `offset`
  };

  bool WriteRun();
  bool Append(const std::string& bytes);
  bool Fill(Run& run, std::size_t bytes) const;
  Status Advance(Run run);
  void CloseFile();

  const std::string directory_;
  const std::size_t run_bytes_;
  std::vector<std::string> unwritten_;  // a heap with the smallest item on top
  std::size_t unwritten_bytes_ = 0;
  std::multimap<std::string, Run> runs_;  // by their smallest item, which the Run no longer has
  int file_ = -1;
  std::uint64_t file_bytes_ = 0;
  bool full_ = false;
};

}  // namespace quorate::storage
