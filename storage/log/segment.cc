#include "storage/log/segment.h"

#include <algorithm>
#include <charconv>
#include <cstdio>

#include "base/little_endian.h"

namespace quorate::storage {
namespace {

constexpr std::size_t kFixedHeaderBytes = 64;

// Zeros are synced piece by piece: the log writer's own syncs queue behind the piece under way.
// Pieces of 4 MiB fill twice as fast and make one sync in ten take ten times as long meanwhile.
constexpr std::uint64_t kZerosBytes = 256 << 10;

std::string SegmentPath(const std::string& directory, std::uint32_t sequence) {
  return directory + "/" + SegmentName(sequence);
}

std::string SparePath(const std::string& directory, SpareName name) {
  return directory + (name == SpareName::kPrepared ? "/prepared.tmp" : "/recycled.tmp");
}

Status FillWithZeros(File& file, std::uint64_t capacity, const HasLeisure& has_leisure) {
  const Result<bool> reserved = file.Reserve(capacity);
  if (!reserved) return Forward(reserved);
  for (std::uint64_t at = 0; at < capacity; at += kZerosBytes) {
    if (*reserved && !has_leisure(at)) return file.Sync();
    QUORATE_RETURN_IF_ERROR(WriteZeros(file, at, std::min(at + kZerosBytes, capacity)));
    QUORATE_RETURN_IF_ERROR(file.Sync());
  }
  return {};
}

}  // namespace

std::string SegmentHeader::Encode() const {
  std::string out;
  AppendInt(out, capacity);
  AppendInt(out, hard_state.term);
  AppendInt(out, hard_state.vote);
  AppendInt(out, last.index);
  AppendInt(out, last.term);
  AppendInt(out, start.index);
  AppendInt(out, start.term);
  AppendInt(out, salt);
  out += configuration.Encode();
  return out;
}

std::optional<SegmentHeader> SegmentHeader::Decode(std::string_view payload) {
  if (payload.size() < kFixedHeaderBytes) return std::nullopt;
  SegmentHeader header;
  header.capacity = LoadInt<std::uint64_t>(payload);
  if (header.capacity > kMaxSegmentBytes) return std::nullopt;
  header.hard_state = {LoadInt<raft::Term>(payload, 8), LoadInt<raft::NodeId>(payload, 16)};
  header.last = {LoadInt<raft::Index>(payload, 24), LoadInt<raft::Term>(payload, 32)};
  header.start = {LoadInt<raft::Index>(payload, 40), LoadInt<raft::Term>(payload, 48)};
  header.salt = LoadInt<std::uint64_t>(payload, 56);
  if (header.start.index > header.last.index || header.start.term > header.last.term) {
    return std::nullopt;
  }
  auto configuration = raft::Configuration::Decode(payload.substr(kFixedHeaderBytes));
  if (!configuration) return std::nullopt;
  header.configuration = std::move(*configuration);
  return header;
}

std::string SegmentName(std::uint32_t sequence) {
  char name[16];
  std::snprintf(name, sizeof(name), "%08x.log", sequence);
  return name;
}

std::optional<std::uint32_t> ParseSegmentName(std::string_view name) {
  std::uint32_t sequence = 0;
  std::from_chars(name.data(), name.data() + name.size(), sequence, 16);
  if (sequence == 0 || name != SegmentName(sequence)) return std::nullopt;
  return sequence;
}

Status WriteZeros(File& file, std::uint64_t begin, std::uint64_t end) {
  const std::string zeros(std::min(kZerosBytes, end - begin), '\0');
  while (begin < end) {
    const std::uint64_t size = std::min<std::uint64_t>(zeros.size(), end - begin);
    QUORATE_RETURN_IF_ERROR(file.Write(begin, std::string_view(zeros).substr(0, size)));
    begin += size;
  }
  return {};
}

Result<std::unique_ptr<File>> PrepareSegment(FileSystem& files, const std::string& directory,
                                             std::uint64_t capacity,
                                             const HasLeisure& has_leisure) {
  QUORATE_RETURN_IF_ERROR(RemoveSpare(files, directory, SpareName::kPrepared));
  // To find out by filling the disk would take the room of whoever else writes there.
  const Result<std::uint64_t> free = files.FreeBytes(directory);
  if (free && *free < capacity) {
    return Fail(ErrorCode::kNoSpace, directory + " has " + std::to_string(*free) +
                                         " bytes free, but a log segment needs " +
                                         std::to_string(capacity));
  }
  Result<std::unique_ptr<File>> file =
      files.Open(SparePath(directory, SpareName::kPrepared), OpenMode::kCreate);
  if (!file) return file;
  if (Status filled = FillWithZeros(**file, capacity, has_leisure); !filled) {
    // The first error is the one to report; a leftover is removed before the next attempt anyway.
    (void)RemoveSpare(files, directory, SpareName::kPrepared);
    return Forward(filled);
  }
  return file;
}

Result<Segment> NameSegment(FileSystem& files, const std::string& directory,
                            std::shared_ptr<File> spare, SpareName name, std::uint32_t sequence,
                            const SegmentHeader& header, Place previous_end) {
  Segment segment;
  segment.sequence = sequence;
  segment.salt = header.salt;
  segment.seed = SegmentSeed(sequence, header.salt);
  segment.capacity = header.capacity;
  segment.last = header.last;
  segment.file = std::move(spare);
  std::string record;
  const std::size_t begin = BeginRecord(record);
  record += header.Encode();
  FinishRecord(record, begin, RecordType::kSegment, previous_end, SegmentSeed(sequence));
  segment.begin = segment.end = record.size();
  QUORATE_RETURN_IF_ERROR(segment.file->Write(0, record));
  if (Status synced = segment.file->Sync(); !synced) return NotForWantOfSpace(synced);
  QUORATE_RETURN_IF_ERROR(
      files.Rename(SparePath(directory, name), SegmentPath(directory, sequence)));
  if (Status synced = files.SyncDirectory(directory); !synced) return NotForWantOfSpace(synced);
  return segment;
}

Status TakeName(FileSystem& files, const std::string& directory, std::uint32_t sequence) {
  QUORATE_RETURN_IF_ERROR(
      files.Rename(SegmentPath(directory, sequence), SparePath(directory, SpareName::kRecycled)));
  if (Status synced = files.SyncDirectory(directory); !synced) return NotForWantOfSpace(synced);
  return {};
}

Status RemoveSegment(FileSystem& files, const std::string& directory, std::uint32_t sequence) {
  return files.Remove(SegmentPath(directory, sequence));
}

Status RemoveSpare(FileSystem& files, const std::string& directory, SpareName name) {
  const std::string path = SparePath(directory, name);
  const Result<bool> exists = files.Exists(path);
  if (!exists) return Forward(exists);
  return *exists ? files.Remove(path) : Status();
}

}  // namespace quorate::storage
