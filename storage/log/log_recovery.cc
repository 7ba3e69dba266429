#include "storage/log/log_recovery.h"

#include <algorithm>
#include <utility>

#include "base/feature_version.h"
#include "base/situation.h"
#include "raft/injected_bugs.h"
#include "storage/log/log_scan.h"

namespace quorate::storage {
namespace {

constexpr std::uint64_t kRewriteChunkBytes = 1 << 20;

class Recovery {
 public:
  Recovery(FileSystem& files, const std::string& directory)
      : files_(files), directory_(directory), scan_(files, directory, OpenMode::kReadWrite) {}

  Result<RecoveredLog> Run() {
    QUORATE_RETURN_IF_ERROR(scan_.Run());
    QUORATE_RETURN_IF_ERROR(ValidateVersion());
    QUORATE_SITUATION_IF("log-corrupt", scan_.damage().has_value());
    if (scan_.damage()) return std::unexpected(scan_.DamageError());
    for (const SpareName name : {SpareName::kPrepared, SpareName::kRecycled}) {
      QUORATE_RETURN_IF_ERROR(RemoveSpare(files_, directory_, name));
    }
    QUORATE_SITUATION_IF("torn-write", scan_.cut_records() > 0);
    QUORATE_RETURN_IF_ERROR(FinishTail());
    QUORATE_SITUATION_IF("dead-segments", scan_.first() > 0);
    QUORATE_RETURN_IF_ERROR(RemoveDead());
    Report();
    return std::move(out_);
  }

 private:
  // It precedes every change. To this release, the records of a later one may look damaged.
  Status ValidateVersion() const {
    if (!scan_.replay()) return {};
    const auto& configurations = scan_.replay()->configurations();
    std::uint32_t version = configurations.base().feature_version;
    for (const auto& [index, configuration] : configurations.changes()) {
      version = std::max(version, configuration.feature_version);
    }
    const std::string log = "the log up to " + directory_ + "/" + SegmentName(scan_.end().segment);
    return ValidateFeatureVersion(log, version, raft::kFeatureVersion);
  }

  // Makes the last segment on the disk what was read from it: records up to `end`, then zeros as
  // far as an interrupted write may have reached.
  Status FinishTail() {
    const FoundSegment& last = scan_.segments().back();
    File& file = *last.segment.file;
    const Place durable = scan_.replay()->synced_to();
    const std::uint64_t begin = durable.segment == scan_.end().segment ? durable.offset : 0;
    const std::uint64_t end = scan_.end().offset;
    const std::uint64_t zeros_end = std::max(end, std::min(end + kMaxUnsyncedBytes, last.size));
    out_.recovery.rewritten_bytes = end - begin;
    QUORATE_RETURN_IF_ERROR(WriteZeros(file, end, zeros_end));
    QUORATE_INJECTED_BUG(kTrustPageCache) return {};
    QUORATE_RETURN_IF_ERROR(Rewrite(file, begin, end));
    QUORATE_RETURN_IF_ERROR(file.Sync());
    return files_.SyncDirectory(directory_);
  }

  // A crash cut their removal short.
  Status RemoveDead() {
    if (scan_.first() == 0) return {};
    for (std::size_t i = 0; i < scan_.first(); ++i) {
      const std::uint32_t sequence = scan_.segments()[i].segment.sequence;
      QUORATE_RETURN_IF_ERROR(RemoveSegment(files_, directory_, sequence));
      QUORATE_RETURN_IF_ERROR(files_.SyncDirectory(directory_));
    }
    return {};
  }

  void Report() {
    const Replay& replay = *scan_.replay();
    LogRecovery& recovery = out_.recovery;
    recovery.hard_state = replay.hard_state();
    recovery.contents = replay.contents();
    recovery.base_configuration = replay.configurations().base();
    recovery.configurations = replay.configurations().changes();
    recovery.cut_bytes = scan_.cut_bytes();
    recovery.cut_records = scan_.cut_records();
    recovery.clean_shutdown = replay.clean() && scan_.cut_records() == 0;
    out_.index = replay.index();
    out_.configurations = replay.configurations();
    out_.begun = scan_.segments().back().header->start;
    out_.end = scan_.end();
    for (std::size_t i = scan_.first(); i < scan_.segments().size(); ++i) {
      if (i > scan_.first()) {
        out_.segments.back().end = scan_.segments()[i].previous_end.offset;
      }
      out_.segments.push_back(std::move(scan_.segments()[i].segment));
    }
    out_.segments.back().end = out_.end.offset;
  }

  static Status Rewrite(File& file, std::uint64_t begin, std::uint64_t end) {
    for (std::uint64_t at = begin; at < end; at += kRewriteChunkBytes) {
      const Result<std::string> bytes = file.Read(at, std::min(kRewriteChunkBytes, end - at));
      if (!bytes) return Forward(bytes);
      QUORATE_RETURN_IF_ERROR(file.Write(at, *bytes));
    }
    return {};
  }

  FileSystem& files_;
  const std::string& directory_;
  LogScan scan_;
  RecoveredLog out_;
};

}  // namespace

Result<RecoveredLog> RecoverLog(FileSystem& files, const std::string& directory) {
  return Recovery(files, directory).Run();
}

}  // namespace quorate::storage
