#include "storage/state/env/corruption_record.h"

#include <rocksdb/env.h>
#include <rocksdb/metadata.h>
#include <rocksdb/sst_file_reader.h>

namespace quorate::storage {
namespace {

rocksdb::Status VerifyTable(const rocksdb::DB& db, const rocksdb::Options& options,
                            const std::string& name) {
  rocksdb::SstFileReader reader(options);
  const rocksdb::Status opened = reader.Open(db.GetName() + "/" + name);
  return opened.ok() ? reader.VerifyChecksum() : opened;
}

// A table that the earlier finding names goes first, so lasting corruption hardly delays a start.
rocksdb::Status VerifyAgain(rocksdb::DB& db, const std::string& finding) {
  std::vector<rocksdb::LiveFileMetaData> tables;
  db.GetLiveFilesMetaData(&tables);
  for (const rocksdb::LiveFileMetaData& table : tables) {
    if (finding.find(table.relative_filename) == std::string::npos) continue;
    rocksdb::Status status = VerifyTable(db, db.GetOptions(), table.relative_filename);
    if (status.IsCorruption()) return status;
  }
  return db.VerifyChecksum();
}

}  // namespace

void CorruptionRecord::Recover(rocksdb::DB& db) {
  const std::string path = db.GetName() + "/corruption-found";
  rocksdb::Env& env = *rocksdb::Env::Default();
  if (std::string finding; rocksdb::ReadFileToString(&env, path, &finding).ok()) {
    const rocksdb::Status verified = VerifyAgain(db, finding);
    Note(verified);
    if (verified.ok()) static_cast<void>(env.DeleteFile(path));
  }
  {
    const MutexLock lock(mutex_);
    marker_path_ = path;
  }
  WriteMarker();  // a compaction may already have failed
}

void CorruptionRecord::Note(const rocksdb::Status& status) {
  if (status.IsCorruption()) Note(Fail(ErrorCode::kCorrupt, status.ToString()).value());
}

void CorruptionRecord::Note(const Error& error) {
  if (error.code != ErrorCode::kCorrupt) return;
  {
    const MutexLock lock(mutex_);
    if (!reason_.empty()) return;
    reason_ = error.message;
  }
  WriteMarker();
}

// The write is best effort. Without the marker, the next process must find the corruption again.
void CorruptionRecord::WriteMarker() const {
  std::string path;
  {
    const MutexLock lock(mutex_);
    if (reason_.empty() || marker_path_.empty()) return;
    path = marker_path_;
  }
  static_cast<void>(rocksdb::WriteStringToFile(rocksdb::Env::Default(), reason(), path));
}

void CorruptionRecord::ExamineTables(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& family,
                                     const std::vector<std::string>& names) {
  std::vector<std::string> corrupt;
  for (const std::string& name : names) {
    if (VerifyTable(db, db.GetOptions(&family), name).IsCorruption()) corrupt.push_back(name);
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
