// One file of the log: its name, its header, and how it comes into being.
//
// A segment gets its name only once its header and its full length are durable, and it is made only
// once everything in the segment before it is. So a named segment with a bad header, or shorter
// than its header says, was damaged: no crash does that. And the header's own synced_to says where
// the segment before it ends.
//
// Behind the header lie zeros, or what an earlier segment left in the same file.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/file_system.h"
#include "base/result.h"
#include "raft/configuration.h"
#include "raft/types.h"
#include "storage/log/record.h"

namespace quorate::storage {

inline constexpr std::uint64_t kMinSegmentBytes = 4 << 10;
inline constexpr std::uint64_t kMaxSegmentBytes = 1 << 30;

// What makes a segment stand on its own once those before it are gone.
struct SegmentHeader {
  std::uint64_t capacity = 0;  // bytes of the file, durable before it was named
  raft::HardState hard_state;
  raft::Position last;  // of the log, before the first record here
  // Where the log began when it was made or last emptied for a snapshot.
  raft::Position start;
  std::uint64_t salt = 0;             // of the checksums behind the header
  raft::Configuration configuration;  // in force at `last`

  // The log is empty here: no segment before this one counts.
  bool BeginsLog() const { return last == start; }

  std::string Encode() const;
  static std::optional<SegmentHeader> Decode(std::string_view payload);
};

struct Segment {
  std::uint32_t sequence = 0;
  std::uint64_t salt = 0;
  std::uint32_t seed = 0;  // SegmentSeed(sequence, salt)
  std::uint64_t capacity = 0;
  std::uint64_t begin = 0;  // of the first record behind the header
  std::uint64_t end = 0;    // of the last record that is known to be durable
  raft::Position last;      // of the log, before the first record here
  std::shared_ptr<File> file;
};

// "0000002a.log", and back; nothing if `name` is not a segment's.
std::string SegmentName(std::uint32_t sequence);
std::optional<std::uint32_t> ParseSegmentName(std::string_view name);

// Writes zeros to [begin, end).
Status WriteZeros(File& file, std::uint64_t begin, std::uint64_t end);

// Temporary names of files that are not, or no longer, part of the log.
enum class SpareName { kPrepared, kRecycled };

// Whether to go on writing zeros after so many bytes of them.
using HasLeisure = std::function<bool(std::uint64_t zeros)>;

// As SpareName::kPrepared: `capacity` zeros, durable. A sync into blocks that were written before
// waits for no journal, so the zeros are written while there is leisure; the rest is only reserved,
// where the file system can. kNoSpace leaves nothing behind.
Result<std::unique_ptr<File>> PrepareSegment(FileSystem& files, const std::string& directory,
                                             std::uint64_t capacity, const HasLeisure& has_leisure);
// Gives a spare file its header and its name, durably. kNoSpace: it keeps the name that it had.
Result<Segment> NameSegment(FileSystem& files, const std::string& directory,
                            std::shared_ptr<File> spare, SpareName name, std::uint32_t sequence,
                            const SegmentHeader& header, Place previous_end);
// Gives a segment's file the name SpareName::kRecycled, durably: the log no longer has it.
// kNoSpace: it keeps its own.
Status TakeName(FileSystem& files, const std::string& directory, std::uint32_t sequence);
// Unlinks it. Durable once the directory is synced.
Status RemoveSegment(FileSystem& files, const std::string& directory, std::uint32_t sequence);
// Removes what has this name: a spare segment, or what an interrupted PrepareSegment() left.
Status RemoveSpare(FileSystem& files, const std::string& directory, SpareName name);

// Forwards an error that trying again does not mend, so that nobody waits for room.
template <typename T>
std::unexpected<Error> NotForWantOfSpace(const Result<T>& failed) {
  Error error = failed.error();
  if (error.code == ErrorCode::kNoSpace) error.code = ErrorCode::kIo;
  return std::unexpected(std::move(error));
}

}  // namespace quorate::storage
