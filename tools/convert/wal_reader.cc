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
Result<bool> ReadSegment(const storage::File& file, std::uint64_t applied, WalSummary& summary) {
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
    Summarize(record, applied, summary);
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

}  // namespace

Result<WalSummary> ReadWal(storage::FileSystem& files, const std::string& directory,
                           std::uint64_t applied) {
  const Result<std::vector<std::string>> names = files.List(directory);
  if (!names) return Forward(names);
  WalSummary summary;
  const std::string inside = directory + "/";
  std::vector<std::string> segments;
  for (const std::string& name : *names) {
    // etcd allocates its next segment in advance, and removes that file when it stops.
    if (name.ends_with(".tmp")) summary.crashed = true;
    if (!name.ends_with(".wal")) continue;
    if (FirstIndexOf(name) <= applied) segments.clear();
    segments.push_back(inside + name);
  }
  for (const std::string& path : segments) {
    const auto file = files.Open(path, storage::OpenMode::kReadOnly);
    if (!file) return Forward(file);
    const Result<bool> valid = ReadSegment(**file, applied, summary);
    if (!valid) return Forward(valid);
    if (!*valid) summary.incomplete = true;
  }
  if (summary.last_index != 0 && summary.last_index < applied) summary.incomplete = true;
  return summary;
}

}  // namespace quorate::convert
