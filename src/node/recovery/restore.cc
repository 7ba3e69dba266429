#include "src/node/recovery/restore.h"

#include <chrono>
#include <utility>

#include "base/feature_version.h"
#include "storage/files/backup.h"
#include "storage/files/backup_rows.h"
#include "storage/files/files.h"
#include "storage/files/first_term.h"
#include "storage/files/input_file.h"
#include "storage/files/copy_on_write.h"
#include "storage/state/db/database_builder.h"
#include "storage/state/db/row_block.h"

namespace quorate::storage {
namespace {

Status Extract(FileSystem& files, const File& backup, const BackupContents& contents,
               const std::string& directory) {
  std::uint64_t begin = contents.files_begin;
  for (const SnapshotFile& wanted : contents.manifest.files) {
    const Result<std::unique_ptr<File>> file =
        files.Open(directory + "/" + wanted.name, OpenMode::kCreate);
    if (!file) return Forward(file);
    QUORATE_RETURN_IF_ERROR(ReadBackedUp(
        backup, wanted, begin,
        [&](std::uint64_t at, std::string_view bytes) { return (*file)->Write(at, bytes); }));
    QUORATE_RETURN_IF_ERROR((*file)->Sync());
    begin += wanted.bytes;
  }
  return files.SyncDirectory(directory);
}

Status BuildFromRows(const File& backup, const BackupContents& contents,
                     const std::string& directory, const DatabaseOptions& options) {
  const Result<std::unique_ptr<DatabaseBuilder>> builder =
      DatabaseBuilder::Create(directory, options);
  if (!builder) return Forward(builder);
  const auto load = [&](std::string_view block) { return LoadRowBlock(block, **builder); };
  QUORATE_RETURN_IF_ERROR(ReadRowBlocks(backup, contents, load));
  return (*builder)->Flush();
}

}  // namespace

Status ValidateFeatureHold(std::uint32_t hold, const raft::Configuration& previous) {
  if (hold == 0 || hold >= previous.feature_version) return {};
  return Fail(ErrorCode::kInvalid,
              "--hold-feature-version is " + std::to_string(hold) +
                  ", but the data already has feature version " +
                  std::to_string(previous.feature_version) +
                  ". A hold cannot lower the version: raise or remove the setting");
}

Result<std::unique_ptr<DataDir>> RestoreBackup(FileSystem& files, const std::string& backup_path,
                                               const std::string& path,
                                               const DataDir::Expected& expected, raft::Uuid uuid,
                                               const LogOptions& log_options,
                                               const raft::Configuration& configuration,
                                               const DatabaseOptions& database,
                                               std::uint32_t feature_hold) {
  const Result<std::unique_ptr<File>> file = OpenInput(files, backup_path);
  if (!file) return Forward(file);
  const Result<BackupContents> contents = OpenBackup(**file);
  if (!contents) return Forward(contents);
  const raft::Configuration& previous = contents->manifest.mark.configuration;
  QUORATE_RETURN_IF_ERROR(
      ValidateFeatureVersion(backup_path, previous.feature_version, raft::kFeatureVersion));
  QUORATE_RETURN_IF_ERROR(ValidateFeatureHold(feature_hold, previous));
  QUORATE_RETURN_IF_ERROR(VerifyBackup(**file, *contents));
  const raft::SnapshotMark start{contents->manifest.mark.position, configuration};
  const auto make = [&](const std::string& log_path) -> Status {
    const std::string directory = path + "/" + DataDir::FirstDatabaseName();
    QUORATE_RETURN_IF_ERROR(RemoveTree(files, directory));
    QUORATE_RETURN_IF_ERROR(files.CreateDirectory(directory));
    QUORATE_RETURN_IF_ERROR(HoldsRows(contents->manifest)
                                ? BuildFromRows(**file, *contents, directory, database)
                                : Extract(files, **file, *contents, directory));
    QUORATE_RETURN_IF_ERROR(AdoptDatabase(directory, database, start));
    DisableCopyOnWrite(log_path);
    return Log::Create(files, log_path, log_options, start,
                       FirstTermAfter(start.position.term, std::chrono::system_clock::now()));
  };
  return DataDir::Bootstrap(files, path, expected, uuid, make, contents->manifest.id,
                            contents->manifest.PublicClusterId());
}

}  // namespace quorate::storage
