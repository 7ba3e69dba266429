#include "src/node/data_dir/data_dir.h"

#include <cinttypes>
#include <cstdio>
#include <optional>
#include <utility>

#include "storage/files/checksummed_text.h"
#include "storage/files/files.h"

namespace quorate::storage {
namespace {

constexpr std::size_t kMaxReasonBytes = 4096;
constexpr std::string_view kDatabasePrefix = "db-";
constexpr char kCurrentName[] = "CURRENT";
constexpr char kQuarantinedName[] = "QUARANTINED";
constexpr char kRemovedName[] = "REMOVED";

constexpr char kAsNewMember[] =
    "keep the directory for inspection, and add the node again as a new member with an empty "
    "data directory";

std::string IdentityPath(const std::string& path) {
  return path + "/IDENTITY";
}
// Exists from before the log is made until IDENTITY takes its place: tells a first boot that was
// cut short, which may be done again, from a node that has lost its IDENTITY, whose log must not be
// touched.
std::string PendingPath(const std::string& path) {
  return path + "/IDENTITY.tmp";
}

std::string FormatIdentity(const Identity& identity) {
  std::string text = "quorate data directory\n";
  text += "format " + std::to_string(identity.format_version) + "\n";
  text += "cluster " + Hex(identity.cluster_id) + "\n";
  text += "node " + std::to_string(identity.node_id) + "\n";
  text += "uuid " + Hex(identity.uuid) + "\n";
  text += "origin " + Hex(identity.origin) + "\n";
  if (identity.kept_cluster_id != 0) text += "keeps " + Hex(identity.kept_cluster_id) + "\n";
  return WithChecksum(std::move(text));
}

std::string FormatCurrent(const CurrentDatabase& current) {
  std::string text = "quorate current database\n";
  text += "generation " + std::to_string(current.generation) + "\n";
  text += "installed " + std::to_string(current.installed.index) + " " +
          std::to_string(current.installed.term) + "\n";
  return WithChecksum(std::move(text));
}

// Of text whose checksum holds, so that this version or another wrote every line.
Result<Identity> ParseIdentity(const std::string& path, const std::string& text) {
  Identity identity;
  int format_end = 0;
  if (std::sscanf(text.c_str(), "quorate data directory\nformat %" SCNu32 "%n",
                  &identity.format_version, &format_end) != 1) {
    return Fail(ErrorCode::kMismatch, path + " is not a Quorate identity file");
  }
  const std::string format = path + " has format " + std::to_string(identity.format_version);
  if (identity.format_version > kFormatVersion) {
    return Fail(ErrorCode::kMismatch, format + ", but this version supports up to format " +
                                          std::to_string(kFormatVersion) +
                                          "; start the version that wrote it, or a newer one");
  }
  if (identity.format_version < kFormatVersion) {
    return Fail(ErrorCode::kMismatch,
                format + ", but this version uses format " + std::to_string(kFormatVersion) +
                    " and cannot read it. Start the version that wrote it, and copy the keys to "
                    "a new cluster with the client");
  }
  if (std::sscanf(text.c_str() + format_end,
                  "\ncluster %16" SCNx64 "\nnode %" SCNu64 "\nuuid %16" SCNx64 "%16" SCNx64
                  "\norigin %16" SCNx64 "\nkeeps %16" SCNx64,
                  &identity.cluster_id, &identity.node_id, &identity.uuid.high, &identity.uuid.low,
                  &identity.origin, &identity.kept_cluster_id) < 5) {
    return Fail(ErrorCode::kMismatch, path + " is not a Quorate identity file");
  }
  return identity;
}

Status CheckNotQuarantined(FileSystem& files, const std::string& path) {
  const Result<std::string> reason =
      ReadSmallFile(files, path + "/" + kQuarantinedName, kMaxReasonBytes);
  if (!reason && reason.error().code == ErrorCode::kNotFound) return {};
  const std::string why = reason ? *reason : reason.error().message;
  return Fail(ErrorCode::kCorrupt,
              path + " is quarantined: " + why +
                  ". This node may have lost a vote or an acknowledged write, so it cannot "
                  "rejoin with this data: " +
                  kAsNewMember);
}

Status CheckNotRemoved(FileSystem& files, const std::string& path) {
  const Result<std::string> why = ReadSmallFile(files, path + "/" + kRemovedName, kMaxReasonBytes);
  if (!why && why.error().code == ErrorCode::kNotFound) return {};
  return Fail(ErrorCode::kMismatch,
              (why ? *why : why.error().message) + ", so " + path +
                  " can no longer be used. To add this machine again, run `quorate member add`, "
                  "and start the node with --join and an empty data directory");
}

Status CheckExpected(const std::string& path, const Identity& identity,
                     const DataDir::Expected& expected) {
  if (identity.node_id != expected.node_id) {
    return Fail(ErrorCode::kMismatch,
                path + " belongs to node " + std::to_string(identity.node_id) + ", not to node " +
                    std::to_string(expected.node_id) + "; check --id and --data-dir");
  }
  return {};
}

// The databases in a data directory; none if it does not exist.
Result<std::vector<std::string>> ListDatabases(FileSystem& files, const std::string& path) {
  const Result<bool> exists = files.Exists(path);
  if (!exists) return Forward(exists);
  if (!*exists) return std::vector<std::string>();
  Result<std::vector<std::string>> names = files.List(path);
  if (names) {
    std::erase_if(*names, [](const auto& name) { return !name.starts_with(kDatabasePrefix); });
  }
  return names;
}

// True if there is a log or a database, whatever became of IDENTITY.
Result<bool> HoldsData(FileSystem& files, const std::string& path) {
  const Result<std::vector<std::string>> databases = ListDatabases(files, path);
  if (!databases) return Forward(databases);
  if (!databases->empty()) return true;
  Result<bool> log = files.Exists(path + "/log");
  if (!log || !*log) return log;
  const Result<std::vector<std::string>> segments = files.List(path + "/log");
  if (!segments) return Forward(segments);
  return !segments->empty();
}

// Why a directory without IDENTITY cannot be opened.
std::unexpected<Error> ExplainMissing(FileSystem& files, const std::string& path) {
  const Result<bool> pending = files.Exists(PendingPath(path));
  if (!pending) return Forward(pending);
  if (*pending) {
    return Fail(ErrorCode::kNotFound,
                path + " is left over from an incomplete bootstrap. Start again with --bootstrap");
  }
  const Result<bool> data = HoldsData(files, path);
  if (!data) return Forward(data);
  if (*data) {
    return Fail(ErrorCode::kCorrupt,
                path + " contains a log or a database but no IDENTITY file, so the directory is "
                       "corrupt: " +
                    kAsNewMember);
  }
  return Fail(
      ErrorCode::kNotFound,
      path +
          " contains no data. For the first start of a new cluster, use --bootstrap. If this "
          "node has lost its data directory, do not use --bootstrap, because the node could vote "
          "twice in a term. Restore the directory, or add the node again as a new member");
}

std::string ParentOf(const std::string& path) {
  std::string trimmed = path;
  while (trimmed.size() > 1 && trimmed.back() == '/') trimmed.pop_back();
  const std::size_t slash = trimmed.rfind('/');
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : trimmed.substr(0, slash);
}

Status WritePending(FileSystem& files, const std::string& path, const Identity& identity) {
  const std::string pending = PendingPath(path);
  const Result<bool> exists = files.Exists(pending);
  if (!exists) return Forward(exists);
  if (*exists) QUORATE_RETURN_IF_ERROR(files.Remove(pending));
  const Result<std::unique_ptr<File>> file = files.Open(pending, OpenMode::kCreate);
  if (!file) return Forward(file);
  QUORATE_RETURN_IF_ERROR((*file)->Write(0, FormatIdentity(identity)));
  QUORATE_RETURN_IF_ERROR((*file)->Sync());
  return files.SyncDirectory(path);
}

// An empty log directory and no database: what an earlier attempt left there holds nothing that was
// ever acknowledged.
Status Empty(FileSystem& files, const std::string& path) {
  const Result<std::vector<std::string>> databases = ListDatabases(files, path);
  if (!databases) return Forward(databases);
  for (const std::string& name : *databases) {
    QUORATE_RETURN_IF_ERROR(RemoveTree(files, path + "/" + name));
  }
  const std::string log = path + "/log";
  QUORATE_RETURN_IF_ERROR(files.CreateDirectory(log));
  const Result<std::vector<std::string>> names = files.List(log);
  if (!names) return Forward(names);
  for (const std::string& name : *names) QUORATE_RETURN_IF_ERROR(files.Remove(log + "/" + name));
  QUORATE_RETURN_IF_ERROR(files.SyncDirectory(log));
  return files.SyncDirectory(path);
}

std::unexpected<Error> FailUsed(const std::string& path) {
  return Fail(ErrorCode::kExists, path + " already contains a node's data. Start without "
                                         "--bootstrap");
}

// kExists if anything in the directory may count. To be asked with the lock held.
Status CheckUnused(FileSystem& files, const std::string& path) {
  const Result<bool> exists = files.Exists(IdentityPath(path));
  if (!exists) return Forward(exists);
  if (*exists) return FailUsed(path);
  const Result<bool> pending = files.Exists(PendingPath(path));
  if (!pending) return Forward(pending);
  const Result<bool> data = HoldsData(files, path);
  if (!data) return Forward(data);
  if (!*data || *pending) return {};
  return Fail(ErrorCode::kExists, path +
                                      " contains a log or a database but no IDENTITY file, and "
                                      "--bootstrap would destroy that data. Use an empty "
                                      "directory");
}

}  // namespace

std::string DatabaseName(std::uint32_t generation) {
  return std::string(kDatabasePrefix) + Hex(generation).substr(8);
}

Result<Identity> ReadIdentity(FileSystem& files, const std::string& directory) {
  const std::string path = IdentityPath(directory);
  const Result<std::string> text = ReadChecksummedText(files, path);
  if (!text) return Forward(text);
  return ParseIdentity(path, *text);
}

Result<CurrentDatabase> ReadCurrent(FileSystem& files, const std::string& directory) {
  const std::string path = directory + "/" + kCurrentName;
  const Result<std::string> text = ReadChecksummedText(files, path);
  if (!text && text.error().code == ErrorCode::kNotFound) {
    return Fail(ErrorCode::kCorrupt,
                path +
                    " is missing, so the current database cannot be identified. The directory is "
                    "corrupt: check the disk, " +
                    kAsNewMember);
  }
  if (!text) return Forward(text);
  CurrentDatabase current;
  if (std::sscanf(text->c_str(),
                  "quorate current database\ngeneration %" SCNu32 "\ninstalled %" SCNu64
                  " %" SCNu64,
                  &current.generation, &current.installed.index, &current.installed.term) != 3) {
    return Fail(ErrorCode::kCorrupt,
                path + " has an unknown format: check the disk, " + kAsNewMember);
  }
  return current;
}

DataDir::DataDir(FileSystem& files, std::string path, Identity identity, CurrentDatabase current,
                 std::unique_ptr<FileLock> lock)
    : files_(files),
      path_(std::move(path)),
      identity_(identity),
      current_(current),
      lock_(std::move(lock)) {}

Result<std::unique_ptr<DataDir>> DataDir::Open(FileSystem& files, const std::string& path,
                                               const Expected& expected) {
  const Result<bool> exists = files.Exists(IdentityPath(path));
  if (!exists) return Forward(exists);
  if (!*exists) return ExplainMissing(files, path);
  Result<std::unique_ptr<FileLock>> lock = files.Lock(path + "/LOCK");
  if (!lock) return Forward(lock);
  QUORATE_RETURN_IF_ERROR(CheckNotRemoved(files, path));
  QUORATE_RETURN_IF_ERROR(CheckNotQuarantined(files, path));
  const Result<Identity> identity = ReadIdentity(files, path);
  if (!identity) return Forward(identity);
  QUORATE_RETURN_IF_ERROR(CheckExpected(path, *identity, expected));
  const Result<CurrentDatabase> current = ReadCurrent(files, path);
  if (!current) return Forward(current);
  // An earlier process may have been killed between giving IDENTITY or CURRENT its name and syncing
  // that: both can be read, and a power cut would still lose them, with everything built on them.
  QUORATE_RETURN_IF_ERROR(files.SyncDirectory(path));
  return std::unique_ptr<DataDir>(new DataDir(files, path, *identity, *current, std::move(*lock)));
}

Result<std::unique_ptr<DataDir>> DataDir::Bootstrap(
    FileSystem& files, const std::string& path, const Expected& expected, raft::Uuid uuid,
    const std::function<Status(const std::string&)>& make_log, std::uint64_t origin,
    std::uint64_t kept_cluster_id) {
  const Result<bool> exists = files.Exists(IdentityPath(path));
  if (!exists) return Forward(exists);
  if (*exists) return FailUsed(path);
  QUORATE_RETURN_IF_ERROR(files.CreateDirectory(path));
  QUORATE_RETURN_IF_ERROR(files.SyncDirectory(ParentOf(path)));
  Result<std::unique_ptr<FileLock>> lock = files.Lock(path + "/LOCK");
  if (!lock) return Forward(lock);
  QUORATE_RETURN_IF_ERROR(CheckUnused(files, path));
  // Emptied first: if this is cut short too, there is no log without a pending identity beside it.
  QUORATE_RETURN_IF_ERROR(Empty(files, path));
  const Identity identity{.cluster_id = expected.cluster_id,
                          .node_id = expected.node_id,
                          .uuid = uuid,
                          .origin = origin,
                          .kept_cluster_id = kept_cluster_id};
  QUORATE_RETURN_IF_ERROR(WritePending(files, path, identity));
  std::unique_ptr<DataDir> directory(
      new DataDir(files, path, identity, CurrentDatabase(), std::move(*lock)));
  QUORATE_RETURN_IF_ERROR(make_log(directory->log_path()));
  QUORATE_RETURN_IF_ERROR(directory->WriteCurrent(directory->current_));
  QUORATE_RETURN_IF_ERROR(files.Rename(PendingPath(path), IdentityPath(path)));
  QUORATE_RETURN_IF_ERROR(files.SyncDirectory(path));
  return directory;
}

CurrentDatabase DataDir::current() const {
  const std::lock_guard lock(mutex_);
  return current_;
}

std::string DataDir::FirstDatabaseName() {
  return DatabaseName(CurrentDatabase().generation);
}

std::string DataDir::DatabasePath(std::uint32_t generation) const {
  return path_ + "/" + DatabaseName(generation);
}

Status DataDir::WriteCurrent(const CurrentDatabase& current) {
  return ReplaceFile(files_, path_, kCurrentName, FormatCurrent(current));
}

Status DataDir::SwitchDatabase(raft::Position installed) {
  const CurrentDatabase next{current().generation + 1, installed};
  QUORATE_RETURN_IF_ERROR(WriteCurrent(next));
  const std::lock_guard lock(mutex_);
  current_ = next;
  return {};
}

Status DataDir::RemoveOtherDatabases(bool keep_next) {
  const std::string kept = database_path();
  const std::string next = keep_next ? next_database_path() : kept;
  const Result<std::vector<std::string>> names = ListDatabases(files_, path_);
  if (!names) return Forward(names);
  for (const std::string& name : *names) {
    const std::string path = path_ + "/" + name;
    if (path != kept && path != next) QUORATE_RETURN_IF_ERROR(RemoveTree(files_, path));
  }
  return files_.SyncDirectory(path_);
}

Result<std::string> DataDir::ReadPeers() const {
  Result<std::string> text = ReadChecksummedText(files_, path_ + "/" + kPeersName);
  if (!text && text.error().code == ErrorCode::kNotFound) return std::string();
  return text;
}

Status DataDir::WritePeers(std::string text) {
  return ReplaceFile(files_, path_, kPeersName, WithChecksum(std::move(text)));
}

Status DataDir::Quarantine(const std::string& reason) {
  return ReplaceFile(files_, path_, kQuarantinedName, reason.substr(0, kMaxReasonBytes));
}

Status DataDir::MarkRemoved(const std::string& reason) {
  return ReplaceFile(files_, path_, kRemovedName, reason.substr(0, kMaxReasonBytes));
}

}  // namespace quorate::storage
