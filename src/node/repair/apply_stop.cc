#include "src/node/repair/apply_stop.h"

#include <sstream>
#include <string>

#include "storage/files/checksummed_text.h"
#include "storage/files/files.h"

namespace quorate::storage {
namespace {

constexpr char kApplyStopName[] = "APPLY_STOPPED";

}  // namespace

Status WriteApplyStop(FileSystem& files, const DataDir& directory, const ApplyStop& stop) {
  std::ostringstream text;
  text << "generation " << stop.generation << "\napplied " << stop.applied << "\nserved "
       << stop.served << '\n';
  return ReplaceFile(files, directory.path(), kApplyStopName, WithChecksum(text.str()));
}

Result<std::optional<ApplyStop>> TakeApplyStop(FileSystem& files, const DataDir& directory) {
  const std::string path = directory.path() + "/" + kApplyStopName;
  const Result<std::string> text = ReadChecksummedText(files, path);
  if (!text && text.error().code == ErrorCode::kNotFound) return std::nullopt;
  QUORATE_RETURN_IF_ERROR(RemoveIfExists(files, path));
  QUORATE_RETURN_IF_ERROR(files.SyncDirectory(directory.path()));
  std::istringstream fields(text.value_or(""));
  std::string name;
  ApplyStop stop;
  fields >> name >> stop.generation >> name >> stop.applied >> name >> stop.served;
  if (!fields || stop.generation != directory.current().generation) return std::nullopt;
  return stop;
}

}  // namespace quorate::storage
