#include "storage/files/backup_rows.h"

#include <algorithm>
#include <cstddef>
#include <optional>

#include "base/crc32c.h"
#include "base/little_endian.h"

namespace quorate::storage {
namespace {

constexpr std::string_view kRowsFileName = "rows";
constexpr std::size_t kRowsTrailerBytes = sizeof(std::uint64_t) + sizeof(std::uint32_t);

// All data that ends with its own CRC has the same CRC, so a manifest can state that in advance.
std::uint32_t ChecksumOfRows() {
  std::string empty_data_with_checksum;
  AppendInt(empty_data_with_checksum, Crc32c(""));
  return Crc32c(empty_data_with_checksum);
}

// Removes a block from the front of `bytes`, if all of it is there.
std::optional<std::string_view> TakeFramedBlock(std::string_view& bytes) {
  constexpr std::size_t kLengthBytes = sizeof(std::uint32_t);
  if (bytes.size() < kLengthBytes) return std::nullopt;
  const auto length = LoadInt<std::uint32_t>(bytes);
  if (bytes.size() - kLengthBytes < length) return std::nullopt;
  const std::string_view block = bytes.substr(kLengthBytes, length);
  bytes.remove_prefix(kLengthBytes + length);
  return block;
}

}  // namespace

Manifest RowsManifest(Manifest snapshot) {
  const SnapshotFile rows{std::string(kRowsFileName), snapshot.bytes(), ChecksumOfRows()};
  snapshot.files.assign(1, rows);
  return snapshot;
}

bool HoldsRows(const Manifest& manifest) {
  return manifest.files.size() == 1 && manifest.files.front().name == kRowsFileName;
}

std::string FrameRowBlock(std::string_view block) {
  std::string framed;
  AppendInt(framed, static_cast<std::uint32_t>(block.size()));
  framed += block;
  return framed;
}

std::string RowsTrailer(std::uint64_t bytes, std::uint32_t crc32c) {
  std::string trailer;
  AppendInt(trailer, bytes);
  AppendInt(trailer, Crc32c(trailer, crc32c));
  return trailer;
}

Result<std::uint64_t> MeasureRows(const File& backup, std::uint64_t begin) {
  const Result<std::uint64_t> size = backup.Size();
  if (!size) return Forward(size);
  if (*size >= begin + kRowsTrailerBytes) {
    const std::uint64_t end = *size - kRowsTrailerBytes;
    const Result<std::string> trailer = backup.Read(end, kRowsTrailerBytes);
    if (!trailer) return Forward(trailer);
    if (trailer->size() == kRowsTrailerBytes && LoadInt<std::uint64_t>(*trailer) == end - begin) {
      return *size - begin;
    }
  }
  return Fail(ErrorCode::kCorrupt,
              "the backup is truncated, or its end is corrupt. Use another copy");
}

Status ReadRowBlocks(const File& backup, const BackupContents& contents,
                     const std::function<Status(std::string_view block)>& take) {
  const SnapshotFile& rows = contents.manifest.files.front();
  const std::uint64_t end = rows.bytes - kRowsTrailerBytes;
  std::string pending;
  const auto split = [&](std::uint64_t at, std::string_view piece) -> Status {
    pending += piece.substr(0, end - std::min(at, end));
    std::string_view rest = pending;
    while (const std::optional<std::string_view> block = TakeFramedBlock(rest)) {
      QUORATE_RETURN_IF_ERROR(take(*block));
    }
    pending.erase(0, pending.size() - rest.size());
    return {};
  };
  QUORATE_RETURN_IF_ERROR(ReadBackedUp(backup, rows, contents.files_begin, split));
  if (pending.empty()) return {};
  return Fail(ErrorCode::kCorrupt, "the backup's last block is incomplete. Use another backup");
}

}  // namespace quorate::storage
