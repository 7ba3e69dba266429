#include "tools/backup/backup_series.h"

#include <algorithm>
#include <array>
#include <ctime>
#include <filesystem>
#include <format>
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
  return std::format("quorate-{:016x}-{}-{:06}.backup", cluster_id, date.data(), number);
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

std::vector<std::string> BackupSeries::OwnNewestFirst(const storage::Manifest& newest,
                                                      PrunedBackups& pruned) const {
  std::multimap<raft::Index, std::string> by_index;
  raft::Index previous = 0;
  for (const std::string& path : earlier_) {
    const auto index = ReadOwnIndex(path, newest);
    if (!index) {
      pruned.warnings.push_back(
          path + " was not removed, and does not count towards --keep: " + index.error().message);
      continue;
    }
    previous = index->value_or(previous);
    by_index.emplace(previous, path);
  }
  std::vector<std::string> paths;
  paths.reserve(by_index.size());
  for (const auto& [index, path] : by_index) paths.push_back(path);
  std::ranges::reverse(paths);
  return paths;
}

PrunedBackups BackupSeries::Prune(std::size_t keep, const storage::Manifest& newest) const {
  PrunedBackups pruned;
  std::size_t good = 1;
  for (const std::string& path : OwnNewestFirst(newest, pruned)) {
    if (good < keep) {
      const storage::Status verified = ReadBackBackup(files_, path);
      if (verified) {
        ++good;
      } else {
        pruned.warnings.push_back(path +
                                  " does not count towards --keep: " + verified.error().message);
      }
    } else if (const storage::Status removed = files_.Remove(path); removed) {
      pruned.removed.push_back(path);
    } else {
      pruned.warnings.push_back(path + " was not removed: " + removed.error().message);
    }
  }
  return pruned;
}

storage::Result<std::optional<raft::Index>> BackupSeries::ReadOwnIndex(
    const std::string& path, const storage::Manifest& newest) const {
  const auto file = files_.Open(path, storage::OpenMode::kReadOnly);
  if (!file) return storage::Forward(file);
  if ((*file)->Size().value_or(1) == 0) return std::nullopt;
  const auto header = storage::ReadBackupHeader(**file);
  if (!header) return storage::Forward(header);
  const auto foreign = [](const std::string& reason) {
    return storage::Fail(storage::ErrorCode::kMismatch, reason + ". Move or delete it");
  };
  const raft::SnapshotMark& mark = header->manifest.mark;
  if (header->manifest.PublicClusterId() != cluster_id_) {
    return foreign("it is a backup of another cluster");
  }
  if (mark.configuration.incarnation != newest.mark.configuration.incarnation) {
    return foreign(
        "it is of another incarnation, such as a clone or this cluster before a restore");
  }
  if (mark.position.index > newest.mark.position.index) {
    return foreign("it is ahead of this cluster, so it may be of a copy of its data directories");
  }
  return mark.position.index;
}

}  // namespace quorate::tools
