#include "tools/backup/backup_series.h"

#include <algorithm>
#include <array>
#include <cinttypes>
#include <cstdio>
#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <system_error>
#include <utility>

#include "client/common/parse.h"
#include "storage/files/backup.h"
#include "tools/backup/backup_file.h"
#include "tools/backup/read_back.h"

namespace quorate::tools {
namespace {

constexpr char kSeriesTimeFormat[] = "%Y%m%dT%H%M%SZ";

std::string SeriesName(std::uint64_t cluster_id, const std::tm& time, std::uint64_t number) {
  std::array<char, 32> date{};
  std::strftime(date.data(), date.size(), kSeriesTimeFormat, &time);
  std::array<char, 96> name{};
  std::snprintf(name.data(), name.size(), "quorate-%016" PRIx64 "-%s-%06" PRIu64 ".backup",
                cluster_id, date.data(), number);
  return name.data();
}

// Returns nullopt unless SeriesName() produces exactly this name.
std::optional<std::uint64_t> SeriesNumber(std::uint64_t cluster_id, const std::string& name) {
  constexpr std::size_t kTimeOffset = std::string_view("quorate-0123456789abcdef-").size();
  if (name.size() < kTimeOffset) return std::nullopt;
  std::tm time{};
  const char* const end = ::strptime(name.c_str() + kTimeOffset, kSeriesTimeFormat, &time);
  if (end == nullptr || *end != '-') return std::nullopt;
  const std::string_view rest(end + 1);
  const auto number = ParseNumber<std::uint64_t>(rest.substr(0, rest.find('.')));
  if (!number || SeriesName(cluster_id, time, *number) != name) return std::nullopt;
  return number;
}

bool IsPlainFile(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_regular_file(std::filesystem::symlink_status(path, ignored));
}

}  // namespace

BackupSeries::BackupSeries(storage::FileSystem& files, const std::string& directory,
                           std::uint64_t cluster_id)
    : files_(files),
      directory_(directory.ends_with('/') ? directory : directory + '/'),
      cluster_id_(cluster_id) {}

storage::Result<std::string> BackupSeries::PrepareNext(std::time_t now) {
  const auto names = files_.List(directory_);
  if (!names) return storage::Forward(names);
  std::set<std::pair<std::uint64_t, std::string>> complete;
  std::uint64_t highest = 0;
  for (const std::string& name : *names) {
    const std::string_view suffix =
        name.ends_with(kBackupLockSuffix) ? kBackupLockSuffix : kPartialBackupSuffix;
    const bool partial = name.ends_with(suffix);
    const auto number =
        SeriesNumber(cluster_id_, partial ? name.substr(0, name.size() - suffix.size()) : name);
    if (!number) continue;
    highest = std::max(highest, *number);
    const std::string path = directory_ + name;
    if (!IsPlainFile(path)) continue;
    if (partial) {
      static_cast<void>(files_.Remove(path));  // A failure must not prevent the backup.
    } else {
      complete.emplace(*number, path);
    }
  }
  earlier_.clear();
  for (const auto& [number, path] : complete) earlier_.push_back(path);
  std::tm utc{};
  ::gmtime_r(&now, &utc);
  return directory_ + SeriesName(cluster_id_, utc, highest + 1);
}

std::vector<std::string> BackupSeries::NewestFirst(std::uint64_t new_index,
                                                   PrunedBackups& pruned) const {
  std::multimap<std::uint64_t, std::string> by_index;
  std::uint64_t previous = 0;
  for (const std::string& path : earlier_) {
    const auto mark = ReadMark(path);
    const std::uint64_t index = mark ? mark->position.index : previous;
    if (index > new_index) {
      pruned.warnings.push_back(path +
                                " does not count towards --keep: it is ahead of this "
                                "cluster, so it may be of a restored copy. Rename it");
      continue;
    }
    by_index.emplace(index, path);
    previous = index;
  }
  std::vector<std::string> paths;
  paths.reserve(by_index.size());
  for (const auto& [index, path] : by_index) paths.push_back(path);
  std::ranges::reverse(paths);
  return paths;
}

PrunedBackups BackupSeries::Prune(std::size_t keep, const storage::Manifest& newest) const {
  PrunedBackups pruned;
  std::set<std::uint64_t> covered{newest.mark.configuration.incarnation};  // by a good backup
  std::size_t good = 1;
  for (const std::string& path : NewestFirst(newest.mark.position.index, pruned)) {
    const auto mark = ReadMark(path);
    const bool last_of_incarnation = mark && !covered.contains(mark->configuration.incarnation);
    if (good >= keep && !last_of_incarnation) {
      Remove(path, pruned);
    } else if (const storage::Status verified = Verify(path); !verified) {
      pruned.warnings.push_back(path +
                                " does not count towards --keep: " + verified.error().message);
    } else {
      if (mark) covered.insert(mark->configuration.incarnation);
      if (++good <= keep) continue;
      pruned.warnings.push_back(path +
                                " was not removed: it is the newest backup from before a restore, "
                                "and that cluster may still be in use. Rename or delete it");
    }
  }
  return pruned;
}

storage::Result<raft::SnapshotMark> BackupSeries::ReadMark(const std::string& path) const {
  const auto file = files_.Open(path, storage::OpenMode::kReadOnly);
  if (!file) return storage::Forward(file);
  if ((*file)->Size().value_or(1) == 0)
    return storage::Fail(storage::ErrorCode::kCorrupt, "it is empty");
  const auto contents = storage::OpenBackup(**file);
  if (!contents) return storage::Forward(contents);
  if (contents->manifest.PublicClusterId() == cluster_id_) return contents->manifest.mark;
  return storage::Fail(storage::ErrorCode::kMismatch,
                       "it is a backup of another cluster. Rename it");
}

storage::Status BackupSeries::Verify(const std::string& path) const {
  if (const auto own = ReadMark(path); !own) return storage::Forward(own);
  return ReadBackBackup(files_, path);
}

// A file that is unreadable or has another format may be valuable, so it stays.
void BackupSeries::Remove(const std::string& path, PrunedBackups& pruned) const {
  const auto own = ReadMark(path);
  const bool may_be_valuable = !own && own.error().code != storage::ErrorCode::kCorrupt;
  const storage::Status removed = may_be_valuable ? storage::Forward(own) : files_.Remove(path);
  if (removed) {
    pruned.removed.push_back(path);
  } else {
    pruned.warnings.push_back(path + " was not removed: " + removed.error().message);
  }
}

}  // namespace quorate::tools
