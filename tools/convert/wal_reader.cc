#include "tools/convert/wal_reader.h"

#include <algorithm>
#include <charconv>
#include <string_view>
#include <vector>

#include "base/crc32c.h"
#include "base/little_endian.h"
#include "src/etcd_format/stored.pb.h"

namespace quorate::convert {
namespace {

using etcd_format::stored::WalRecord;
using WalVisitor = std::function<void(const WalRecord&)>;

constexpr std::uint64_t kMaxWalRecordBytes = 256 << 20;

void NoteUnapplied(std::uint64_t index, std::uint64_t applied, WalSummary& summary) {
  if (index > applied && summary.first_unapplied == 0) summary.first_unapplied = index;
}

void NoteState(const etcd_format::stored::WalState& state, WalSummary& summary) {
  summary.term = state.term();
  summary.commit = state.commit();
  if (state.vote() != summary.member_id) {
    summary.own_votes_since = 0;
  } else if (summary.own_votes_since == 0) {
    summary.own_votes_since = state.term();
  }
}

void Summarize(const WalRecord& record, std::uint64_t applied, WalSummary& summary) {
  if (record.type() == WalRecord::METADATA) {
    etcd_format::stored::WalMetadata metadata;
    if (!metadata.ParseFromString(record.data())) return;
    summary.cluster_id = metadata.cluster_id();
    summary.member_id = metadata.member_id();
  } else if (record.type() == WalRecord::STATE) {
    etcd_format::stored::WalState state;
    if (state.ParseFromString(record.data())) NoteState(state, summary);
  } else if (record.type() == WalRecord::SNAPSHOT) {
    etcd_format::stored::WalSnapshot snapshot;
    if (!snapshot.ParseFromString(record.data())) return;
    summary.last_index = std::max(summary.last_index, snapshot.index());
    NoteUnapplied(snapshot.index(), applied, summary);
  } else if (record.type() == WalRecord::ENTRY) {
    etcd_format::stored::WalEntry entry;
    if (!entry.ParseFromString(record.data())) return;
    summary.last_index = entry.index();
    summary.last_entry_term = entry.term();
    // An entry replaces those at and after its index.
    if (entry.index() <= summary.first_unapplied) summary.first_unapplied = 0;
    if (entry.type() == 0 && !entry.data().empty()) NoteUnapplied(entry.index(), applied, summary);
  }
}

// Each record follows a word whose low 56 bits are its length, and is padded to whole words.
// Returns false at an invalid record.
Result<bool> ReadSegment(const storage::File& file, const WalVisitor& visit) {
  constexpr std::uint64_t kWord = 8;
  const Result<std::uint64_t> size = file.Size();
  if (!size) return Forward(size);
  WalRecord record;
  std::uint32_t crc = 0;
  for (std::uint64_t offset = 0;;) {
    const Result<std::string> word = file.Read(offset, kWord);
    if (!word) return Forward(word);
    if (word->size() < kWord) return word->find_first_not_of('\0') == std::string::npos;
    const std::uint64_t length = storage::LoadInt<std::uint64_t>(*word) & (UINT64_MAX >> 8);
    if (length == 0) return true;
    if (length > std::min(*size, kMaxWalRecordBytes)) return false;
    const Result<std::string> bytes = file.Read(offset + kWord, length);
    if (!bytes) return Forward(bytes);
    if (!record.ParseFromString(*bytes)) return false;
    crc = record.type() == WalRecord::CRC ? record.crc() : storage::Crc32c(record.data(), crc);
    if (crc != record.crc()) return false;
    visit(record);
    offset += kWord + (length + kWord - 1) / kWord * kWord;
  }
}

// A segment is named SEQUENCE-INDEX.wal, in hexadecimal.
std::uint64_t FirstIndexOf(std::string_view name) {
  name.remove_prefix(name.find('-') + 1);
  std::uint64_t index = 0;
  std::from_chars(name.data(), name.data() + name.size(), index, 16);
  return index;
}

// Visits the records of the segments that may have entries after `index`. Returns false if one is
// invalid.
Result<bool> ReadSegments(storage::FileSystem& files, const std::string& directory,
                          std::uint64_t index, const WalVisitor& visit) {
  const Result<std::vector<std::string>> names = files.List(directory);
  if (!names) return Forward(names);
  const std::string inside = directory + "/";
  std::vector<std::string> segments;
  for (const std::string& name : *names) {
    if (!name.ends_with(".wal")) continue;
    if (FirstIndexOf(name) <= index) segments.clear();
    segments.push_back(inside + name);
  }
  bool all_valid = true;
  for (const std::string& path : segments) {
    const auto file = files.Open(path, storage::OpenMode::kReadOnly);
    if (!file) return Forward(file);
    const Result<bool> valid = ReadSegment(**file, visit);
    if (!valid) return Forward(valid);
    all_valid = all_valid && *valid;
  }
  return all_valid;
}

}  // namespace

Result<WalSummary> ReadWal(storage::FileSystem& files, const std::string& directory,
                           std::uint64_t applied) {
  const Result<std::vector<std::string>> names = files.List(directory);
  if (!names) return Forward(names);
  WalSummary summary;
  // etcd allocates its next segment in advance, and removes that file when it stops.
  summary.crashed =
      std::ranges::any_of(*names, [](const std::string& name) { return name.ends_with(".tmp"); });
  const Result<bool> valid = ReadSegments(files, directory, applied, [&](const WalRecord& record) {
    Summarize(record, applied, summary);
  });
  if (!valid) return Forward(valid);
  summary.incomplete = !*valid || (summary.last_index != 0 && summary.last_index < applied);
  return summary;
}

Status ForEachWalEntry(storage::FileSystem& files, const std::string& directory,
                       std::uint64_t index, const WalEntryVisitor& visit) {
  etcd_format::stored::WalEntry entry;
  const Result<bool> valid = ReadSegments(files, directory, index, [&](const WalRecord& record) {
    if (record.type() != WalRecord::ENTRY || !entry.ParseFromString(record.data())) return;
    visit(entry.index(), entry.type() == 0 ? std::string_view(entry.data()) : std::string_view());
  });
  if (!valid) return Forward(valid);
  return {};
}

}  // namespace quorate::convert
