// The file of the frozen logs of one release. It is compressed with gzip, because many values are
// long runs of one byte. Each entry is one line, followed by its data:
//
//   LOG INDEX TERM KIND BYTES RESULT_HASH [STATE_HASH]
//
// Each log begins with index 1, on an empty database.
#pragma once

#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>

#include "raft/entry.h"

namespace quorate::property {

struct FrozenEntry {
  std::string log;  // a name without spaces
  raft::Entry entry;
  std::uint32_t result_hash = 0;
  std::optional<std::uint32_t> state_hash{};  // after this entry
};

class FrozenLogFile {
 public:
  static FrozenLogFile ForReading(const std::filesystem::path& path);
  static FrozenLogFile ForWriting(const std::filesystem::path& path);

  // Returns nothing at the end of the file.
  std::optional<FrozenEntry> Read();
  void Write(const FrozenEntry& frozen);
  // Returns false if the file was incomplete, malformed or could not be written.
  bool Close();

 private:
  FrozenLogFile(const char* command, const std::filesystem::path& path, const char* mode);

  std::unique_ptr<std::FILE, int (*)(std::FILE*)> gzip_;
  bool failed_ = false;
};

}  // namespace quorate::property
