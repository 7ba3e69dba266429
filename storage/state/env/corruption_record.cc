#include "storage/state/env/corruption_record.h"

#include <rocksdb/env.h>

#include "storage/state/env/verify_files.h"

namespace quorate::storage {
namespace {

// If a table's compactions fail again after this many clean verifications, it has a defect that
// checksums do not reveal, such as keys out of order.
constexpr std::size_t kMaxForgottenFailures = 3;

}  // namespace

void CorruptionRecord::Recover(rocksdb::DB& db) {
  const std::string path = db.GetName() + "/corruption-found";
  rocksdb::Env& env = *rocksdb::Env::Default();
  if (std::string finding; rocksdb::ReadFileToString(&env, path, &finding).ok()) {
    const rocksdb::Status verified = VerifyFiles(db, finding);
    Note(verified);
    if (verified.ok()) static_cast<void>(env.DeleteFile(path));
  }
  {
    const MutexLock lock(marker_mutex_);
    marker_path_ = path;
  }
  if (!reason().empty()) UpdateMarker();  // a compaction may already have failed
}

void CorruptionRecord::Note(const rocksdb::Status& status) {
  if (status.IsCorruption()) Note(Fail(ErrorCode::kCorrupt, status.ToString()).error());
}

void CorruptionRecord::Note(const Error& error) {
  if (error.code != ErrorCode::kCorrupt) return;
  {
    const MutexLock lock(mutex_);
    ++findings_;
    latest_ = error.message;
    if (!reason_.empty()) return;
    reason_ = error.message;
  }
  UpdateMarker();
}

// A full disk still accepts an empty file, which suffices: the text only names the table to verify
// first. Without the marker, the next process could compact the log before it finds the corruption.
void CorruptionRecord::UpdateMarker() {
  const MutexLock lock(marker_mutex_);
  if (marker_path_.empty()) return;
  rocksdb::Env& env = *rocksdb::Env::Default();
  const std::string finding = reason();
  if (finding.empty()) {
    static_cast<void>(env.DeleteFile(marker_path_));
  } else if (!rocksdb::WriteStringToFile(&env, finding, marker_path_).ok()) {
    static_cast<void>(rocksdb::WriteStringToFile(&env, "", marker_path_));
  }
}

bool CorruptionRecord::Recurs(rocksdb::DB& db, const std::function<bool()>& has_lost_value) {
  std::uint64_t findings = 0;
  {
    const MutexLock lock(mutex_);
    if (malformed_records != malformed_before_ || CompactionsKeepFailing()) return true;
    findings = findings_;
  }
  if (has_lost_value() || !VerifyFiles(db, reason()).ok()) return true;
  Forget(findings);
  UpdateMarker();
  return false;
}

bool CorruptionRecord::CompactionsKeepFailing() const {
  for (const std::string& table : failed_inputs_) {
    if (forgotten_inputs_.count(table) >= kMaxForgottenFailures) return true;
  }
  return false;
}

void CorruptionRecord::Forget(std::uint64_t verified_findings) {
  const MutexLock lock(mutex_);
  if (findings_ != verified_findings) {
    reason_ = latest_;
    return;
  }
  reason_.clear();
  tables_.clear();
  forgotten_inputs_.merge(failed_inputs_);
}

void CorruptionRecord::NoteFailedInput(const std::string& table) {
  const MutexLock lock(mutex_);
  failed_inputs_.insert(table);
}

void CorruptionRecord::ExamineTables(rocksdb::DB& db, const std::vector<std::string>& names) {
  std::vector<std::string> corrupt;
  for (const std::string& name : names) {
    NoteFailedInput(name);
    if (VerifyFile(db, name).IsCorruption()) corrupt.push_back(name);
  }
  if (corrupt.empty()) corrupt = names;  // checksums do not reveal every kind of corruption
  const MutexLock lock(mutex_);
  tables_.insert(corrupt.begin(), corrupt.end());
}

std::string CorruptionRecord::reason() const {
  const MutexLock lock(mutex_);
  return reason_;
}

bool CorruptionRecord::Affects(const std::string& table) const {
  const MutexLock lock(mutex_);
  return tables_.contains(table);
}

}  // namespace quorate::storage
