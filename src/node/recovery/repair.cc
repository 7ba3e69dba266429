#include "src/node/recovery/repair.h"

#include <algorithm>
#include <cinttypes>
#include <cstdio>

#include "storage/files/checksummed_text.h"
#include "storage/files/files.h"

namespace quorate::storage {
namespace {

constexpr char kDamagedName[] = "DAMAGED";
constexpr char kKeptName[] = "damaged";

}  // namespace

bool OthersHoldCopies(const raft::Configuration& configuration, raft::NodeId self) {
  const auto& voters = configuration.voters.incoming;
  return configuration.established &&
         std::any_of(voters.begin(), voters.end(), [self](raft::NodeId id) { return id != self; });
}

Status MarkDatabaseCorrupt(FileSystem& files, const DataDir& directory, const std::string& reason) {
  std::string text = "quorate damaged database\n";
  text += "generation " + std::to_string(directory.current().generation) + "\n";
  text += "reason " + reason.substr(0, reason.find('\n')) + "\n";
  return ReplaceFile(files, directory.path(), kDamagedName, WithChecksum(std::move(text)));
}

Result<bool> ReplaceCorruptDatabase(FileSystem& files, DataDir& directory,
                                    const OpenStateMachine& open) {
  const Result<std::string> text =
      ReadChecksummedText(files, directory.path() + "/" + kDamagedName);
  if (!text && text.error().code == ErrorCode::kNotFound) return false;
  if (!text) return Forward(text);
  std::uint32_t generation = 0;
  std::sscanf(text->c_str(), "quorate damaged database\ngeneration %" SCNu32, &generation);
  if (generation != directory.current().generation) return true;  // already replaced
  const std::string damaged = directory.database_path();
  QUORATE_RETURN_IF_ERROR(RemoveTree(files, directory.next_database_path()));
  const Result<std::unique_ptr<StateMachine>> empty = open(directory.next_database_path());
  if (!empty) return Forward(empty);
  QUORATE_RETURN_IF_ERROR(directory.SwitchDatabase({}));
  const std::string kept = directory.path() + "/" + kKeptName;
  QUORATE_RETURN_IF_ERROR(RemoveTree(files, kept));
  QUORATE_RETURN_IF_ERROR(files.Rename(damaged, kept));
  QUORATE_RETURN_IF_ERROR(files.SyncDirectory(directory.path()));
  return true;
}

Status RemoveCorruptDatabase(FileSystem& files, const DataDir& directory) {
  return RemoveTree(files, directory.path() + "/" + kKeptName);
}

Status FinishDatabaseRepair(FileSystem& files, const DataDir& directory) {
  QUORATE_RETURN_IF_ERROR(RemoveCorruptDatabase(files, directory));
  QUORATE_RETURN_IF_ERROR(RemoveIfExists(files, directory.path() + "/" + kDamagedName));
  return files.SyncDirectory(directory.path());
}

}  // namespace quorate::storage
