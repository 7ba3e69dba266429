#include "storage/files/backup.h"

#include <utility>

#include "base/crc32c.h"
#include "base/little_endian.h"
#include "storage/files/backup_rows.h"
#include "storage/files/files.h"

namespace quorate::storage {
namespace {

constexpr std::string_view kBackupMagic = "quorate backup 1\n";
constexpr std::string_view kConvertedMagic = "quorate backup 2\n";
constexpr std::string_view kRowsMagic = "quorate backup 3\n";
constexpr std::string_view kAnyMagic = "quorate backup ";
// Part of the format: MagicOf() recognizes a converted backup by it, so it must never change.
constexpr std::uint32_t kConvertedFeatureVersion = 14;
// An etcd snapshot is a bbolt database.
constexpr std::string_view kBoltMagic = "\xed\xda\x0c\xed";
constexpr std::size_t kBoltMagicOffset = 16;

std::string DescribeOtherFile(std::string_view front) {
  if (front.empty()) return "the file is empty, so it is not a Quorate backup";
  if (front.starts_with(kAnyMagic)) {
    return "this version does not support the backup's format. Use the version that wrote it, or a "
           "newer one";
  }
  if (front.find(kBoltMagic, kBoltMagicOffset) == kBoltMagicOffset) {
    return "the file is an etcd snapshot, not a Quorate backup. Convert it with "
           "quorate-convert. See docs/guides/moving-from-etcd.md";
  }
  return "the file is not a Quorate backup. To load an export or the dump of another store, start "
         "a cluster and run quorate import";
}

std::string_view MagicOf(const Manifest& manifest) {
  if (HoldsRows(manifest)) return kRowsMagic;
  return manifest.mark.configuration == ConvertedConfiguration() ? kConvertedMagic : kBackupMagic;
}

}  // namespace

raft::Configuration ConvertedConfiguration() {
  raft::Configuration configuration;
  configuration.feature_version = kConvertedFeatureVersion;
  return configuration;
}

std::string BackupHeader(const Manifest& manifest) {
  const std::string encoded = manifest.Encode();
  std::string out(MagicOf(manifest));
  AppendInt(out, static_cast<std::uint64_t>(encoded.size()));
  return out + encoded;
}

Result<BackupContents> ReadBackupHeader(const File& file) {
  const Result<std::string> front = file.Read(0, kBackupMagic.size() + sizeof(std::uint64_t));
  if (!front) return Forward(front);
  if (!front->starts_with(kBackupMagic) && !front->starts_with(kConvertedMagic) &&
      !front->starts_with(kRowsMagic)) {
    return Fail(ErrorCode::kMismatch, DescribeOtherFile(*front));
  }
  if (front->size() < kBackupMagic.size() + sizeof(std::uint64_t)) {
    return Fail(ErrorCode::kCorrupt, "the backup is truncated. Use another copy");
  }
  const auto bytes = LoadInt<std::uint64_t>(*front, kBackupMagic.size());
  if (bytes > kMaxManifestBytes) {
    return Fail(ErrorCode::kCorrupt, "the backup is corrupt: its manifest length is invalid");
  }
  const Result<std::string> encoded = file.Read(front->size(), bytes);
  if (!encoded) return Forward(encoded);
  Result<Manifest> manifest = Manifest::Decode(*encoded);
  if (!manifest) return Forward(manifest);
  if (!front->starts_with(MagicOf(*manifest))) {
    return Fail(ErrorCode::kMismatch, DescribeOtherFile(*front));
  }
  return BackupContents{std::move(*manifest), front->size() + bytes};
}

Result<BackupContents> OpenBackup(const File& file) {
  const Result<std::uint64_t> size = file.Size();
  if (!size) return Forward(size);
  Result<BackupContents> contents = ReadBackupHeader(file);
  if (!contents) return contents;
  if (HoldsRows(contents->manifest)) {
    const Result<std::uint64_t> rows = MeasureRows(file, contents->files_begin);
    if (!rows) return Forward(rows);
    contents->manifest.files.front().bytes = *rows;
  }
  const std::uint64_t whole = contents->files_begin + contents->manifest.bytes();
  if (*size == whole) return contents;
  return Fail(ErrorCode::kCorrupt, "the backup has " + std::to_string(*size) +
                                       " bytes and should have " + std::to_string(whole) +
                                       "; use another copy");
}

Status ReadBackedUp(const File& backup, const SnapshotFile& wanted, std::uint64_t begin,
                    const std::function<Status(std::uint64_t at, std::string_view bytes)>& take) {
  std::uint32_t checksum = 0;
  std::uint64_t done = 0;
  const auto use = [&](std::string_view piece) -> Status {
    checksum = Crc32c(piece, checksum);
    QUORATE_RETURN_IF_ERROR(take(done, piece));
    done += piece.size();
    return {};
  };
  QUORATE_RETURN_IF_ERROR(ReadPieces(backup, begin, wanted.bytes, use));
  if (checksum == wanted.crc32c) return {};
  return Fail(ErrorCode::kCorrupt, "the backup is corrupt: " + wanted.name +
                                       " does not match its checksum. Use another copy");
}

Status VerifyBackup(const File& file, const BackupContents& contents) {
  std::uint64_t begin = contents.files_begin;
  for (const SnapshotFile& wanted : contents.manifest.files) {
    QUORATE_RETURN_IF_ERROR(ReadBackedUp(file, wanted, begin,
                                         [](std::uint64_t, std::string_view) { return Status(); }));
    begin += wanted.bytes;
  }
  return {};
}

}  // namespace quorate::storage
