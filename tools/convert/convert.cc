#include "tools/convert/convert.h"

#include <chrono>
#include <filesystem>
#include <optional>
#include <random>
#include <system_error>
#include <utility>
#include <vector>

#include "client/common/scratch_directory.h"
#include "storage/files/backup.h"
#include "storage/files/files.h"
#include "storage/files/first_index.h"
#include "storage/files/posix_file_system.h"
#include "tools/backup/backup_file.h"
#include "tools/common/progress.h"
#include "tools/common/replaced_file.h"
#include "tools/convert/derived_id.h"
#include "tools/convert/missing_writes.h"
#include "tools/convert/v2_keys.h"

namespace quorate::convert {
namespace {

std::uint64_t RandomId() {
  std::random_device random;
  return std::uniform_int_distribution<std::uint64_t>(1, (std::uint64_t{1} << 53) - 1)(random);
}

std::string ParentOf(const std::filesystem::path& path) {
  return path.has_parent_path() ? path.parent_path() : ".";
}

Status CheckOutput(storage::FileSystem& files, const ConvertOptions& options, const Input& input) {
  std::error_code ignored;
  const auto status = std::filesystem::status(options.backup, ignored);
  if (options.backup.empty() || options.backup == tools::kStdout ||
      (exists(status) && !is_regular_file(status)) ||
      !std::filesystem::is_directory(ParentOf(options.backup), ignored)) {
    return Fail(ErrorCode::kInvalid, "the backup '" + options.backup +
                                         "' must be a regular file in an existing directory");
  }
  if (std::filesystem::equivalent(options.backup, input.path, ignored)) {
    return Fail(ErrorCode::kInvalid, "the backup would overwrite the input. Choose another name");
  }
  return tools::BackupFile::Check(files, options.backup, options.force);
}

Status CheckComplete(const ConvertOptions& options, const Input& input,
                     std::vector<std::string>& warnings) {
  const std::optional<MissingWrites> missing = FindMissingWrites(input);
  if (!missing) return {};
  const std::string finding = (input.path == "-" ? "stdin" : input.path) +
                              " may lack acknowledged writes: " + missing->reason;
  if (!options.accept_missing_writes) {
    return Fail(ErrorCode::kCorrupt, finding + ". " + missing->remedy +
                                         ". To accept the loss, pass --accept-missing-writes. See "
                                         "docs/guides/moving-from-etcd.md");
  }
  warnings.push_back(finding);
  return {};
}

void CheckV2Keys(storage::FileSystem& files, const ConvertOptions& options, const Input& input,
                 Survey& survey) {
  const std::optional<std::string> finding = FindV2Keys(files, input);
  if (!finding) return;
  if (options.accept_v2_loss) {
    survey.warnings.push_back(*finding + ". They are left out");
  } else {
    survey.problems.push_back(*finding +
                              ". Quorate does not serve that API. To leave them out, pass "
                              "--accept-v2-loss. See docs/guides/moving-from-etcd.md");
  }
}

Status ChooseClusterId(const ConvertOptions& options, const Input& input, ConvertReport& report) {
  report.cluster_id = options.cluster_id != 0 ? options.cluster_id : input.wal.cluster_id;
  if (report.cluster_id != 0) return {};
  const Result<std::uint64_t> derived = DeriveClusterId(input.database, input.meta);
  if (!derived) return Forward(derived);
  report.cluster_id = *derived != 0 ? *derived : RandomId();
  report.survey.warnings.emplace_back(
      *derived != 0
          ? "the cluster ID was derived from etcd's members, and may be wrong if any were added. "
            "Compare it with `etcdctl endpoint status -w fields`, and correct it with --cluster-id"
          : "the file has no cluster ID, so a new one was chosen. To keep one, pass --cluster-id");
  return {};
}

// The first index grows faster than a cluster writes. A revision that is ahead of it, as after an
// earlier abort, needs a margin of its own.
std::uint64_t AbortBump(std::uint64_t revision) {
  constexpr std::chrono::seconds kPeriod = std::chrono::days(kAbortDays);
  const auto later = std::chrono::system_clock::now() + kPeriod;
  const std::uint64_t margin = storage::kShortIndexesPerSecond * kPeriod.count();
  return storage::FirstIndexAfterConversion(revision, later) + margin - revision;
}

// Returns the size of the backup.
Result<std::uint64_t> Pack(storage::FileSystem& files, const ConvertReport& report,
                           const std::string& path, bool verbose) {
  auto listed = storage::ListSnapshotFiles(files, report.state.directory);
  if (!listed) return Forward(listed);
  const storage::Manifest manifest{RandomId(),
                                   report.cluster_id,
                                   {report.survey.position, storage::ConvertedConfiguration()},
                                   std::move(*listed)};
  const auto backup = tools::BackupFile::Create(files, path, /*replace=*/false, manifest);
  if (!backup) return Forward(backup);
  tools::Progress progress("writing the backup", manifest.bytes(), verbose, " MiB");
  std::uint64_t done = 0;
  const auto append = [&](std::string_view piece) {
    done += piece.size();
    progress.Update(done >> 20, done);
    return (*backup)->Append(piece);
  };
  const std::string inside = report.state.directory + "/";
  for (const storage::SnapshotFile& part : manifest.files) {
    const auto file = files.Open(inside + part.name, storage::OpenMode::kReadOnly);
    if (!file) return Forward(file);
    QUORATE_RETURN_IF_ERROR(storage::ReadPieces(**file, 0, part.bytes, append));
  }
  QUORATE_RETURN_IF_ERROR((*backup)->Finish());
  return (*backup)->bytes();
}

// The backup is built in a scratch directory, which is removed even if the process is killed.
Status WriteBackup(storage::FileSystem& files, const ConvertOptions& options, const Input& input,
                   ConvertReport& report) {
  const std::string target = tools::FindFileToReplace(options.backup).value_or(options.backup);
  const auto scratch = ScratchDirectory::CreateIn(ParentOf(target), "quorate-convert");
  if (!scratch) return Fail(ErrorCode::kIo, scratch.error());
  const std::string& directory = (*scratch)->path();
  auto state = WriteState(files, input.database, report.survey, directory, options.verbose);
  if (!state) return Forward(state);
  report.state = std::move(*state);
  const std::string packed = directory + "/backup";
  const Result<std::uint64_t> bytes = Pack(files, report, packed, options.verbose);
  if (!bytes) return Forward(bytes);
  report.backup_bytes = *bytes;
  QUORATE_RETURN_IF_ERROR(CheckOutput(files, options, input));
  tools::InheritPermissions(target, packed);
  QUORATE_RETURN_IF_ERROR(files.Rename(packed, target));
  return files.SyncDirectory(ParentOf(target));
}

}  // namespace

Status Convert(const ConvertOptions& options, ConvertReport& report) {
  const std::unique_ptr<storage::FileSystem> files = storage::MakePosixFileSystem();
  const Result<Input> input = OpenEtcdInput(*files, options.input, options.verbose);
  if (!input) return Forward(input);
  QUORATE_RETURN_IF_ERROR(CheckOutput(*files, options, *input));
  std::vector<std::string> accepted;
  QUORATE_RETURN_IF_ERROR(CheckComplete(options, *input, accepted));
  Result<Survey> survey = SurveyInput(*input, options.accept_corrupt_alarm, options.verbose);
  if (!survey) return Forward(survey);
  survey->warnings.insert(survey->warnings.begin(), accepted.begin(), accepted.end());
  CheckV2Keys(*files, options, *input, *survey);
  report.survey = std::move(*survey);
  if (!report.survey.problems.empty()) {
    return Fail(ErrorCode::kCorrupt,
                "nothing was written. Resolve the listed problems in etcd, and convert again");
  }
  QUORATE_RETURN_IF_ERROR(ChooseClusterId(options, *input, report));
  QUORATE_RETURN_IF_ERROR(WriteBackup(*files, options, *input, report));
  report.abort_bump = AbortBump(report.survey.position.index);
  if (report.state.orphans > 0) {
    report.survey.warnings.push_back(
        "keys whose lease does not exist never expire, as in etcd, and now have no lease: " +
        std::to_string(report.state.orphans) + ", starting with " +
        QuoteKey(report.state.first_orphan));
  }
  return {};
}

}  // namespace quorate::convert
