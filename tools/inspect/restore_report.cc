#include "tools/inspect/restore_report.h"

#include <cstdint>
#include <memory>
#include <string_view>

#include "client/common/scratch_directory.h"
#include "src/node/recovery/recover.h"
#include "src/node/recovery/restore.h"
#include "storage/state/access/access_control.h"
#include "storage/state/db/database.h"
#include "tools/common/progress.h"
#include "tools/common/status_line.h"

namespace quorate::inspect {
namespace {

constexpr storage::LogOptions kTrialLog{.segment_bytes = 64 << 10, .salt = 1};

storage::Result<std::unique_ptr<storage::DataDir>> RestoreSingleNode(storage::FileSystem& files,
                                                                     const std::string& backup,
                                                                     const std::string& path) {
  tools::StatusLine line(/*verbose=*/false);
  if (line.Due()) line.Show("restoring into " + path);
  const auto members =
      raft::Configuration::Bootstrap({{.id = 1, .uuid = {}, .address = "unused:1"}});
  auto directory = storage::RestoreBackup(files, backup, path, {.cluster_id = 1, .node_id = 1},
                                          raft::Uuid{1, 1}, kTrialLog, members, {});
  if (directory)
    QUORATE_RETURN_IF_ERROR(storage::VerifyDatabase((*directory)->database_path(), {}));
  return directory;
}

storage::Status DescribeRestoredState(const storage::StateMachine& state, Json& json) {
  tools::Progress progress("reading keys", 0, /*verbose=*/false);
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;
  const auto count = [&](std::string_view key, const storage::RecordHead& /*head*/,
                         std::string_view value) {
    bytes += key.size() + value.size();
    progress.Update(++keys, bytes);
    return true;
  };
  QUORATE_RETURN_IF_ERROR(state.BulkView()->ForEach("", "", count));
  const auto access = state.access();
  json["index"] = state.applied().index;
  json["keys"] = keys;
  json["data_bytes"] = bytes;
  json["leases"] = state.sessions().leases;
  json["users"] = access ? access->users.size() : 0;
  json["roles"] = access ? access->roles.size() : 0;
  json["access_control"] = access && access->enforced;
  return {};
}

storage::Status TryRestore(storage::FileSystem& files, const std::string& backup,
                           const std::string& path, Json& json) {
  const auto directory = RestoreSingleNode(files, backup, path);
  if (!directory) return storage::Forward(directory);
  json["cluster"] = Hex((*directory)->identity().kept_cluster_id);
  const auto open = [](const std::string& database) { return storage::OpenDatabase(database, {}); };
  const auto node = storage::RecoverNode(files, **directory, kTrialLog, open);
  if (!node) return storage::Forward(node);
  if (node->damaged) {
    return storage::Fail(storage::ErrorCode::kCorrupt,
                         "the restored database is corrupt. Use another backup");
  }
  return DescribeRestoredState(*node->state, json);
}

}  // namespace

storage::Status ReportRestore(storage::FileSystem& files, const std::string& path, Report& report) {
  const auto scratch = ScratchDirectory::Create("quorate-restore");
  if (!scratch) return storage::Fail(storage::ErrorCode::kIo, scratch.error());
  report.body()["backup"] = path;
  storage::Status restored = TryRestore(files, path, (*scratch)->path() + "/node", report.body());
  report.body()["restorable"] = restored.has_value();
  if (restored) return {};
  if (restored.error().code == storage::ErrorCode::kNoSpace) {
    restored.error().message +=
        ". Set TMPDIR to a directory with more free space than the backup's size";
  }
  if (restored.error().code != storage::ErrorCode::kCorrupt) return restored;
  report.AddDamage(path, restored.error());
  return {};
}

}  // namespace quorate::inspect
