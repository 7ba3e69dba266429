// An external merge sort of records with short keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/file_system.h"
#include "base/result.h"

namespace quorate::storage {

// Temporary disk space. Thread-safe.
class Scratch {
 public:
  virtual ~Scratch() = default;

  // The file has no name, so its space returns when it is closed or the process dies.
  virtual Result<std::unique_ptr<File>> CreateFile() = 0;
  // Fails with kNoSpace if the node may soon need the space itself.
  virtual Status CheckSpace() = 0;
};

// Sorts runs of `run_bytes` in memory. If there are several, it keeps them in one temporary file.
// Merging takes about `run_bytes` of memory too, but at least 4 KiB for each run.
class Sorter {
 public:
  using Visitor = std::function<Status(std::string_view key, std::string_view value)>;

  Sorter(Scratch& scratch, std::size_t run_bytes) : scratch_(scratch), run_bytes_(run_bytes) {}

  Status Add(std::string_view key, std::string_view value);
  // Visits the records in key order. It may be repeated.
  Status ForEach(const Visitor& visit);
  // Fails if the sorter holds disk space that the node needs.
  Status CheckSpace() const;
  // The number of records.
  std::uint64_t size() const { return size_; }

 private:
  struct Run {
    std::uint64_t offset = 0;
    std::uint64_t bytes = 0;
    std::uint32_t checksum = 0;
  };
  class RunReader;

  std::string_view KeyAt(std::size_t offset) const;
  std::string_view ValueAt(std::size_t offset) const;
  void SortRun();
  Status WriteRun();
  Status Merge(const Visitor& visit) const;

  Scratch& scratch_;
  const std::size_t run_bytes_;
  std::uint64_t size_ = 0;
  std::string records_;  // of the current run: two sizes, the key and the value
  std::vector<std::uint32_t> offsets_;
  std::unique_ptr<File> file_;
  std::vector<Run> runs_;
};

}  // namespace quorate::storage
