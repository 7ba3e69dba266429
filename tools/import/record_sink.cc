#include "tools/import/record_sink.h"

#include <functional>
#include <utility>

#include "src/flags/text_file.h"
#include "src/format/escape.h"
#include "tools/common/output.h"

namespace quorate::tools {
namespace {

constexpr std::size_t kDuplicateTableSlots = std::size_t{1} << 20;
constexpr std::size_t kMaxIgnoredFields = 100;

std::string AtLine(std::uint64_t line, const std::string& what) {
  return line == 0 ? what : "line " + std::to_string(line) + ": " + what;
}

std::string DescribeCount(std::uint64_t count, const std::string& what) {
  return Grouped(count) + (count == 1 ? " record " : " records ") + what;
}

}  // namespace

bool RecordSink::Add(Record record) {
  const std::uint64_t line = record.line;
  if (record.key.empty()) {
    SkipInvalid(line, "the key is empty");
  } else if (record.key.size() > kMaxKeyBytes) {
    SkipInvalid(line, "a key of " + std::to_string(record.key.size()) +
                          " bytes exceeds the limit of " + std::to_string(kMaxKeyBytes));
  } else if (record.value.size() > kMaxValueBytes) {
    SkipInvalid(line, "a value exceeds the limit of " + std::to_string(kMaxValueBytes) + " bytes");
  } else {
    if (IsDuplicate(record.key) && duplicates_++ == 0) first_duplicate_ = record.key;
    ++accepted_;
    return consume_(std::move(record));
  }
  return true;
}

bool RecordSink::IsDuplicate(const std::string& key) {
  if (seen_.empty()) seen_.resize(kDuplicateTableSlots);
  const std::uint64_t fingerprint = std::hash<std::string>()(key) | 1;  // 0 marks an empty slot
  return std::exchange(seen_[(fingerprint >> 1) % kDuplicateTableSlots], fingerprint) ==
         fingerprint;
}

void RecordSink::SkipInvalid(std::uint64_t line, const std::string& reason) {
  ++skipped_;
  if (first_invalid_.empty()) first_invalid_ = AtLine(line, reason);
}

void RecordSink::SkipUnsupported(const std::string& what) {
  ++skipped_;
  CountLoss(what);
}

bool RecordSink::KeepAttached(const std::string& what) {
  CountLoss(what +
            (omit_attached_ ? ", and will not be imported" : ", and will stay until deleted"));
  return !omit_attached_;
}

void RecordSink::NoteIgnoredField(std::string_view name) {
  name = name.substr(0, 100);
  if (ignored_fields_.size() <= kMaxIgnoredFields && !ignored_fields_.contains(name)) {
    ignored_fields_.emplace(name);
  }
}

void RecordSink::Warn(std::uint64_t line, const std::string& what) {
  if (warning_.empty()) warning_ = AtLine(line, what);
}

void RecordSink::WarnIfNotUtf8(std::uint64_t line, std::string_view text) {
  if (!warning_.empty()) return;
  const std::size_t invalid_at = FindInvalidUtf8(text);
  if (invalid_at == std::string_view::npos) return;
  Warn(line, "the bytes are imported unchanged, but they are " +
                 DescribeInvalidUtf8(static_cast<unsigned char>(text[invalid_at])));
}

void RecordSink::Fail(std::uint64_t line, const std::string& reason) {
  if (failure_.empty()) failure_ = AtLine(line, reason);
}

bool RecordSink::FailIfExportIsOpen(std::string_view remedy) {
  if (!marks_.open()) return false;
  Fail(0, "the export is truncated: export it again. If you removed its end on purpose, " +
              std::string(remedy));
  return true;
}

std::string RecordSink::RevisionWarning() const {
  if (!from_etcd_) return {};
  return "imported keys get new revisions, which may be lower than etcd's. Restart every etcd "
         "client, or its watches may silently miss writes. To keep revisions, leases and users, "
         "use quorate-convert instead (see docs/guides/moving-from-etcd.md)";
}

std::vector<std::string> RecordSink::DescribeLosses() const {
  std::vector<std::string> all;
  all.reserve(losses_.size());
  for (const auto& [what, count] : losses_) all.push_back(DescribeCount(count, what));
  if (duplicates_ > 0) {
    all.push_back(DescribeCount(duplicates_, "had a duplicate key, and the last value wins (") +
                  Escape(first_duplicate_) + (duplicates_ > 1 ? ", ...)" : ")"));
  }
  return all;
}

std::vector<std::string> RecordSink::IgnoredFields() const {
  std::vector<std::string> names;
  names.reserve(ignored_fields_.size());
  for (const std::string& name : ignored_fields_) names.push_back(Escape(name));
  if (names.size() > kMaxIgnoredFields) names.back() = "...";
  return names;
}

}  // namespace quorate::tools
