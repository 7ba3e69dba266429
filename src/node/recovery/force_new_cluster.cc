#include "src/node/recovery/force_new_cluster.h"

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>
#include <vector>

#include "storage/files/checksummed_text.h"
#include "storage/files/copy_on_write.h"
#include "storage/files/files.h"
#include "storage/files/first_term.h"

namespace quorate::storage {
namespace {

constexpr char kRecoveredName[] = "RECOVERED";
constexpr char kIdentityName[] = "IDENTITY";
constexpr char kLockName[] = "LOCK";
constexpr char kStagingName[] = "alone";
constexpr std::string_view kBeforePrefix = "before-";
constexpr std::size_t kReadBytes = 4 << 20;

std::string JoinPath(const std::string& directory, const std::string& name) {
  return directory + "/" + name;
}
std::string StagingPath(const std::string& path) {
  return JoinPath(path, kStagingName);
}

Status Replay(Log& log, raft::Position start, raft::Index last, StateMachine& state) {
  while (state.applied().index < last) {
    const raft::Index next = std::max(state.applied().index, start.index) + 1;
    const Result<std::vector<raft::Entry>> entries = log.Read(next, last, kReadBytes);
    if (!entries) return Forward(entries);
    for (std::span<const raft::Entry> rest(*entries); !rest.empty();) {
      const Result<std::vector<Applied>> applied = state.Apply(rest);
      if (!applied) return Forward(applied);
      rest = rest.subspan(applied->size());
    }
  }
  return state.Flush();
}

// Copies the database and applies the rest of the log to the copy.
Status CopyDatabase(const Survivor& survivor, const std::string& path,
                    const DatabaseOptions& options) {
  const Result<raft::SnapshotMark> copied = survivor.node.state->Checkpoint(path);
  if (!copied) return Forward(copied);
  const Result<std::unique_ptr<StateMachine>> state = OpenDatabase(path, options);
  if (!state) return Forward(state);
  const raft::LogContents& log = survivor.node.log.recovery.contents;
  return Replay(*survivor.node.log.log, log.start, log.last, **state);
}

// Lists everything except LOCK, alone/ and before-*/. IDENTITY comes last, because its presence
// marks a directory as complete.
Result<std::vector<std::string>> NamesToMove(FileSystem& files, const std::string& path) {
  Result<std::vector<std::string>> names = files.List(path);
  if (!names) return names;
  std::erase_if(*names, [](const std::string& name) {
    return name == kLockName || name == kStagingName || name.starts_with(kBeforePrefix);
  });
  std::stable_partition(names->begin(), names->end(),
                        [](const std::string& name) { return name != kIdentityName; });
  return names;
}

Status Move(FileSystem& files, const std::string& from, const std::string& to) {
  const Result<std::vector<std::string>> names = NamesToMove(files, from);
  if (!names) return Forward(names);
  for (const std::string& name : *names) {
    // Without this fsync, a power failure could leave IDENTITY without the other files.
    if (name == kIdentityName) QUORATE_RETURN_IF_ERROR(files.SyncDirectory(to));
    QUORATE_RETURN_IF_ERROR(files.Rename(JoinPath(from, name), JoinPath(to, name)));
  }
  QUORATE_RETURN_IF_ERROR(files.SyncDirectory(to));
  return files.SyncDirectory(from);
}

// Removes the staging directory and anything left in it.
Status RemoveStaging(FileSystem& files, const std::string& path) {
  const Result<std::vector<std::string>> names = files.List(path);
  if (!names) return Forward(names);
  for (const std::string& name : *names) {
    const bool directory = name == "log" || name.starts_with("db-");
    if (directory) QUORATE_RETURN_IF_ERROR(RemoveTree(files, JoinPath(path, name)));
  }
  return RemoveTree(files, path);
}

std::string OldContentsPath(const std::string& path, const Identity& old) {
  return path + "/" + std::string(kBeforePrefix) + Hex(old.uuid).substr(0, 8);
}

// Moves all old contents out, and then all new contents in.
Status SwapInStaging(FileSystem& files, const std::string& path) {
  const Result<bool> old = files.Exists(JoinPath(path, kIdentityName));
  if (!old) return Forward(old);
  if (*old) {
    const Result<Identity> identity = ReadIdentity(files, path);
    if (!identity) return Forward(identity);
    const std::string before = OldContentsPath(path, *identity);
    QUORATE_RETURN_IF_ERROR(files.CreateDirectory(before));
    QUORATE_RETURN_IF_ERROR(files.SyncDirectory(path));
    QUORATE_RETURN_IF_ERROR(Move(files, path, before));
  }
  return Move(files, StagingPath(path), path);
}

}  // namespace

const raft::Configuration& Survivor::configuration() const {
  const LogRecovery& found = node.log.recovery;
  return found.configurations.empty() ? found.base_configuration
                                      : found.configurations.back().second;
}

raft::Position Survivor::end() const {
  const raft::LogContents& log = node.log.recovery.contents;
  return {log.last, log.terms.empty() ? log.start.term : log.terms.back().term};
}

Result<std::string> ForceNewCluster(FileSystem& files, Survivor survivor, raft::Uuid uuid,
                                    const LogOptions& log_options,
                                    const DatabaseOptions& database) {
  const Identity old = survivor.directory->identity();
  const std::string path = survivor.directory->path();
  const raft::Configuration& lost = survivor.configuration();
  if (survivor.node.state_lost) {
    return Fail(ErrorCode::kCorrupt, path +
                                         " has lost its database, and its log is too short to "
                                         "rebuild it. Use another surviving node or a backup");
  }
  const raft::Member* self = lost.Find(old.node_id);
  const raft::SnapshotMark start{
      survivor.end(),
      raft::Configuration::Bootstrap(
          {{.id = old.node_id, .uuid = {}, .address = self != nullptr ? self->address : ""}})};
  const auto make = [&](const std::string& log_path) -> Status {
    const std::string staging = StagingPath(path);
    const std::string copy = JoinPath(staging, DataDir::FirstDatabaseName());
    QUORATE_RETURN_IF_ERROR(CopyDatabase(survivor, copy, database));
    QUORATE_RETURN_IF_ERROR(AdoptDatabase(copy, database, start));
    QUORATE_RETURN_IF_ERROR(
        ReplaceFile(files, staging, kRecoveredName, WithChecksum(Hex(old.uuid) + "\n")));
    DisableCopyOnWrite(log_path);
    const raft::Term last_term = survivor.node.log.recovery.hard_state.term;
    return Log::Create(files, log_path, log_options, start,
                       FirstTermAfter(last_term, std::chrono::system_clock::now()));
  };
  const std::uint64_t public_cluster_id = lost.cluster_id != 0 ? lost.cluster_id : old.cluster_id;
  const auto made =
      DataDir::Bootstrap(files, StagingPath(path), {old.cluster_id, old.node_id}, uuid, make,
                         /*origin=*/uuid.low, public_cluster_id);
  if (!made) return Forward(made);
  survivor.node = {};
  QUORATE_RETURN_IF_ERROR(SwapInStaging(files, path));
  QUORATE_RETURN_IF_ERROR(RemoveStaging(files, StagingPath(path)));
  return OldContentsPath(path, old);
}

Status FinishForceNewCluster(FileSystem& files, const std::string& path) {
  const std::string staging = StagingPath(path);
  const Result<bool> started = files.Exists(staging);
  if (!started) return Forward(started);
  if (!*started) return {};
  const Result<std::unique_ptr<FileLock>> lock = files.Lock(JoinPath(path, kLockName));
  if (!lock) return Forward(lock);
  const Result<bool> complete = files.Exists(JoinPath(staging, kIdentityName));
  if (!complete) return Forward(complete);
  if (*complete) QUORATE_RETURN_IF_ERROR(SwapInStaging(files, path));
  return RemoveStaging(files, staging);
}

Result<std::string> RecoveredFrom(FileSystem& files, const std::string& path) {
  Result<std::string> text = ReadChecksummedText(files, JoinPath(path, kRecoveredName));
  if (!text && text.error().code == ErrorCode::kNotFound) return std::string();
  if (text) text->resize(std::min(text->size(), text->find('\n')));
  return text;
}

}  // namespace quorate::storage
