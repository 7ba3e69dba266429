#include "src/node/snapshot/snapshot.h"

#include <algorithm>
#include <format>
#include <utility>

#include "base/assert.h"
#include "raft/injected_bugs.h"
#include "storage/files/files.h"
#include "storage/log/segment.h"

namespace quorate::storage {
namespace {

// Data is synced in small chunks as it arrives, because the log's fsyncs wait for the one in
// progress. While 1 GB is fetched, the p99 latency of other requests rises 2.8 times with 4 MiB,
// and 1.6 times with 256 KiB.
constexpr std::uint64_t kSyncBytes = 256 << 10;

// A failed fsync is fatal even if the disk is only full. The pages then count as clean although
// they are not on the disk, and they would not be fetched again (fsyncgate). The next process
// rewrites them in WriteAgain().
Status SyncOrFail(File& file) {
  const Status synced = file.Sync();
  return synced ? synced : Status(NotForWantOfSpace(synced));
}

// The path of a partial file. No name in a manifest begins with a dot.
std::string PartPath(const std::string& directory, const std::string& name) {
  return directory + "/." + name;
}

// The path of a linked table that has not been verified yet. Open() removes it after a restart.
std::string LinkPath(const std::string& directory, const std::string& name) {
  return PartPath(directory, name) + ".linked";
}

Result<std::uint64_t> SizeOf(FileSystem& files, const std::string& path) {
  const Result<std::unique_ptr<File>> file = files.Open(path, OpenMode::kReadOnly);
  if (!file) return Forward(file);
  return (*file)->Size();
}

// RocksDB writes each table once, under a new name. All other files may change.
bool IsImmutable(std::string_view name) {
  return name.ends_with(".sst");
}

}  // namespace

SnapshotStore::SnapshotStore(FileSystem& files, std::string directory, std::uint64_t cluster_id)
    : files_(files), directory_(std::move(directory)), cluster_id_(cluster_id) {}

Status SnapshotStore::Clear() {
  kept_.clear();
  const Result<bool> exists = files_.Exists(directory_);
  if (!exists) return Forward(exists);
  if (!*exists) return {};
  const Result<std::vector<std::string>> names = files_.List(directory_);
  if (!names) return Forward(names);
  for (const std::string& name : *names) {
    QUORATE_RETURN_IF_ERROR(RemoveTree(files_, directory_ + "/" + name));
  }
  return {};
}

Result<Manifest> SnapshotStore::Take(StateMachine& state,
                                     const raft::Configuration& unless_recorded, std::uint64_t id) {
  Kept kept;
  kept.directory = std::format("{}/{:016x}", directory_, id);
  Result<Manifest> manifest = [&]() -> Result<Manifest> {
    QUORATE_RETURN_IF_ERROR(files_.CreateDirectory(directory_));
    Result<raft::SnapshotMark> mark = state.Checkpoint(kept.directory);
    if (!mark) state.NoteReadError(mark.error());
    if (!mark) return Forward(mark);
    if (mark->configuration == raft::Configuration{}) mark->configuration = unless_recorded;
    Result<std::vector<SnapshotFile>> listed = ListSnapshotFiles(files_, kept.directory);
    if (!listed) return Forward(listed);
    return Manifest{id, cluster_id_, std::move(*mark), std::move(*listed)};
  }();
  if (!manifest) {
    // The first error is reported. Any remaining files are removed at the next start at the latest.
    (void)RemoveTree(files_, kept.directory);
    (void)RemoveTree(files_, kept.directory + ".tmp");
    return manifest;
  }
  kept.manifest = *manifest;
  if (std::unique_ptr<LiveRows> rows = state.RowsOfCheckpoint(kept.directory)) {
    kept.rows = std::make_unique<RowStream>(std::move(rows));
  }
  kept_.push_back(std::move(kept));
  return manifest;
}

Result<std::string> SnapshotStore::Read(std::uint64_t id, std::size_t file, std::uint64_t offset,
                                        std::size_t bytes) {
  const auto kept = std::find_if(kept_.begin(), kept_.end(),
                                 [id](const Kept& one) { return one.manifest.id == id; });
  if (kept == kept_.end()) return Fail(ErrorCode::kNotFound, "the snapshot is no longer available");
  if (file >= kept->manifest.files.size()) {
    return Fail(ErrorCode::kInvalid, "the snapshot has no file number " + std::to_string(file));
  }
  if (kept->open_file == nullptr || kept->open_number != file) {
    Result<std::unique_ptr<File>> opened =
        files_.Open(kept->directory + "/" + kept->manifest.files[file].name, OpenMode::kReadOnly);
    if (!opened) return Forward(opened);
    kept->open_file = std::move(*opened);
    kept->open_number = file;
  }
  return kept->open_file->Read(offset, bytes);
}

Result<std::string> SnapshotStore::ReadRows(std::uint64_t id, std::uint64_t offset,
                                            std::size_t bytes) {
  const auto kept = std::find_if(kept_.begin(), kept_.end(),
                                 [id](const Kept& one) { return one.manifest.id == id; });
  if (kept == kept_.end()) return Fail(ErrorCode::kNotFound, "the snapshot is no longer available");
  if (kept->rows == nullptr) return Fail(ErrorCode::kInvalid, "the snapshot has no rows");
  return kept->rows->Read(offset, bytes);
}

const Manifest* SnapshotStore::Find(std::uint64_t id) const {
  const auto kept = std::find_if(kept_.begin(), kept_.end(),
                                 [id](const Kept& one) { return one.manifest.id == id; });
  return kept == kept_.end() ? nullptr : &kept->manifest;
}

Status SnapshotStore::Drop(std::uint64_t id) {
  const auto kept = std::find_if(kept_.begin(), kept_.end(),
                                 [id](const Kept& one) { return one.manifest.id == id; });
  if (kept == kept_.end()) return {};
  const std::string directory = kept->directory;
  kept_.erase(kept);
  return RemoveTree(files_, directory);
}

IncomingSnapshot::IncomingSnapshot(FileSystem& files, std::string directory, Manifest manifest)
    : files_(&files),
      directory_(std::move(directory)),
      manifest_(std::move(manifest)),
      incoming_(manifest_.files.size()) {}

Result<IncomingSnapshot> IncomingSnapshot::Open(FileSystem& files, std::string directory,
                                                Manifest manifest, const std::string& database) {
  QUORATE_RETURN_IF_ERROR(files.CreateDirectory(directory));
  const Result<std::vector<std::string>> names = files.List(directory);
  if (!names) return Forward(names);
  IncomingSnapshot snapshot(files, std::move(directory), std::move(manifest));
  for (const std::string& name : *names) QUORATE_RETURN_IF_ERROR(snapshot.TakeUp(name));
  if (!database.empty()) snapshot.LinkTables(database);
  for (const Incoming& file : snapshot.incoming_) snapshot.received_ += file.have;
  snapshot.Rewind();
  return snapshot;
}

Status IncomingSnapshot::Forget(FileSystem& files, const std::string& directory,
                                const std::string& name) {
  QUORATE_RETURN_IF_ERROR(RemoveIfExists(files, LinkPath(directory, name)));
  QUORATE_RETURN_IF_ERROR(RemoveIfExists(files, PartPath(directory, name)));
  return RemoveIfExists(files, directory + "/" + name);
}

// Keeps or removes a file from an earlier attempt. A file with its final name must be complete. A
// shorter one comes from a release that wrote directly to the final name.
Status IncomingSnapshot::TakeUp(const std::string& name) {
  const std::vector<SnapshotFile>& wanted = manifest_.files;
  const bool whole = !name.starts_with('.');
  const std::string_view final_name = std::string_view(name).substr(whole ? 0 : 1);
  const auto found = std::lower_bound(
      wanted.begin(), wanted.end(), final_name,
      [](const SnapshotFile& file, std::string_view other) { return file.name < other; });
  const std::string path = directory_ + "/" + name;
  if (found == wanted.end() || found->name != final_name) return files_->Remove(path);
  const Result<std::uint64_t> size = SizeOf(*files_, path);
  if (!size) return Forward(size);
  const bool fits = whole ? *size == found->bytes : *size > 0 && *size <= found->bytes;
  if (!fits) return files_->Remove(path);
  Incoming& file = incoming_[static_cast<std::size_t>(found - wanted.begin())];
  file.have = *size;
  file.found = whole ? 0 : *size;
  file.whole = whole;
  return {};
}

// A table that cannot be linked is fetched instead.
void IncomingSnapshot::LinkTables(const std::string& database) {
  for (std::size_t i = 0; i < incoming_.size(); ++i) {
    const SnapshotFile& wanted = manifest_.files[i];
    const bool missing = incoming_[i].have == 0 && !incoming_[i].whole;
    if (!missing || !IsImmutable(wanted.name) || wanted.bytes <= kTableEndBytes) continue;
    const std::string path = database + "/" + wanted.name;
    const Result<std::uint64_t> size = SizeOf(*files_, path);
    if (!size || *size != wanted.bytes) continue;
    if (!files_->Link(path, LinkPath(directory_, wanted.name))) continue;
    incoming_[i].linked = true;
    incoming_[i].have = wanted.bytes - kTableEndBytes;
  }
}

bool IncomingSnapshot::EndsLike(const Chunk& chunk, std::string_view bytes) const {
  const Result<std::unique_ptr<File>> file =
      files_->Open(LinkPath(directory_, manifest_.files[chunk.file].name), OpenMode::kReadOnly);
  if (!file) return false;
  const Result<std::string> end = (*file)->Read(chunk.offset, chunk.bytes);
  return end && *end == bytes;
}

std::string IncomingSnapshot::PathOf(std::size_t number) const {
  return directory_ + "/" + manifest_.files[number].name;
}

std::optional<Chunk> IncomingSnapshot::Next(std::size_t max_bytes) {
  while (next_file_ < manifest_.files.size() && next_offset_ >= manifest_.files[next_file_].bytes) {
    ++next_file_;
    next_offset_ = next_file_ < incoming_.size() ? incoming_[next_file_].have : 0;
  }
  if (next_file_ >= manifest_.files.size()) return std::nullopt;
  const std::uint64_t left = manifest_.files[next_file_].bytes - next_offset_;
  const Chunk chunk{next_file_, next_offset_,
                    static_cast<std::size_t>(std::min<std::uint64_t>(left, max_bytes))};
  next_offset_ += chunk.bytes;
  return chunk;
}

void IncomingSnapshot::Rewind() {
  next_file_ = 0;
  next_offset_ = incoming_.empty() ? 0 : incoming_[0].have;
}

Status IncomingSnapshot::SyncPart() {
  if (part_ == nullptr || unsynced_ == 0) return {};
  QUORATE_INJECTED_BUG(kInstallNotAtomic) return {};
  QUORATE_RETURN_IF_ERROR(SyncOrFail(*part_));
  unsynced_ = 0;
  return {};
}

Status IncomingSnapshot::OpenPart(std::size_t number) {
  if (part_ != nullptr && part_number_ == number) return {};
  QUORATE_RETURN_IF_ERROR(SyncPart());
  const std::string path = PartPath(directory_, manifest_.files[number].name);
  const Result<bool> exists = files_->Exists(path);
  if (!exists) return Forward(exists);
  Result<std::unique_ptr<File>> file =
      files_->Open(path, *exists ? OpenMode::kReadWrite : OpenMode::kCreate);
  if (!file) return Forward(file);
  part_ = std::move(*file);
  part_number_ = number;
  return {};
}

Status IncomingSnapshot::Write(const Chunk& chunk, std::string_view bytes) {
  if (chunk.file >= incoming_.size() || chunk.offset != incoming_[chunk.file].have ||
      bytes.size() != chunk.bytes ||
      chunk.bytes > manifest_.files[chunk.file].bytes - chunk.offset) {
    return Fail(ErrorCode::kInvalid,
                "received a snapshot chunk that was not requested or is out of order");
  }
  Incoming& file = incoming_[chunk.file];
  if (file.linked) {
    file.differs = file.differs || !EndsLike(chunk, bytes);
    file.have += bytes.size();
    received_ += bytes.size();
    return {};
  }
  QUORATE_RETURN_IF_ERROR(OpenPart(chunk.file));
  QUORATE_RETURN_IF_ERROR(part_->Write(chunk.offset, bytes));
  file.have += bytes.size();
  file.fetched = true;
  received_ += bytes.size();
  unsynced_ += bytes.size();
  if (file.have == manifest_.files[chunk.file].bytes) return MakeWhole(chunk.file);
  return unsynced_ >= kSyncBytes ? SyncPart() : Status();
}

// Rewrites the bytes that an earlier process wrote. If its fsync failed, those pages may count as
// clean without being on the disk.
Status IncomingSnapshot::WriteAgain(std::uint64_t bytes) {
  for (std::uint64_t at = 0; at < bytes;) {
    const Result<std::string> chunk =
        part_->Read(at, std::min<std::uint64_t>(kSyncBytes, bytes - at));
    if (!chunk) return Forward(chunk);
    if (chunk->empty()) break;
    QUORATE_RETURN_IF_ERROR(part_->Write(at, *chunk));
    QUORATE_RETURN_IF_ERROR(SyncOrFail(*part_));
    at += chunk->size();
  }
  return {};
}

Status IncomingSnapshot::FinishPart(std::size_t number) {
  QUORATE_RETURN_IF_ERROR(OpenPart(number));
  QUORATE_RETURN_IF_ERROR(WriteAgain(incoming_[number].found));
  QUORATE_RETURN_IF_ERROR(SyncPart());
  unsynced_ = 0;
  part_.reset();
  return {};
}

Status IncomingSnapshot::MakeWhole(std::size_t number) {
  const std::string& name = manifest_.files[number].name;
  const bool linked = incoming_[number].linked;
  if (!linked) QUORATE_RETURN_IF_ERROR(FinishPart(number));
  QUORATE_RETURN_IF_ERROR(files_->Rename(
      linked ? LinkPath(directory_, name) : PartPath(directory_, name), PathOf(number)));
  incoming_[number].whole = true;
  return {};
}

Result<bool> IncomingSnapshot::Matches(std::size_t number) const {
  const SnapshotFile& wanted = manifest_.files[number];
  const Result<std::unique_ptr<File>> file = files_->Open(PathOf(number), OpenMode::kReadOnly);
  if (!file) return Forward(file);
  QUORATE_RETURN_IF_ERROR(SyncOrFail(**file));
  const Result<std::uint32_t> checksum = ChecksumOf(**file, 0, wanted.bytes);
  if (!checksum && checksum.error().code != ErrorCode::kCorrupt) return Forward(checksum);
  return checksum && *checksum == wanted.crc32c;
}

Status IncomingSnapshot::Finish() {
  QUORATE_ASSERT(complete(), "a snapshot is finished once all of it is here");
  std::size_t corrupt = 0;
  std::size_t mismatched = 0;
  for (std::size_t i = 0; i < incoming_.size(); ++i) {
    Incoming& file = incoming_[i];
    if (file.checked) continue;
    if (!file.whole && !file.differs) QUORATE_RETURN_IF_ERROR(MakeWhole(i));
    const Result<bool> matches = file.differs ? Result<bool>(false) : Matches(i);
    // A read error in a file that this process did not write only means that the file is fetched.
    if (!matches && file.fetched) return Forward(matches);
    file.checked = matches.value_or(false);
    if (file.checked) continue;
    ++(file.fetched ? corrupt : mismatched);
    QUORATE_RETURN_IF_ERROR(Forget(*files_, directory_, manifest_.files[i].name));
    received_ -= file.have;
    file = {};
  }
  Rewind();
  QUORATE_RETURN_IF_ERROR(files_->SyncDirectory(directory_));
  if (corrupt + mismatched == 0) return {};
  return Fail(corrupt > 0 ? ErrorCode::kCorrupt : ErrorCode::kMismatch,
              std::to_string(corrupt + mismatched) +
                  " snapshot files do not match their checksums and will be fetched again");
}

}  // namespace quorate::storage
