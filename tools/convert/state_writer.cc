#include "tools/convert/state_writer.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "base/sorter.h"
#include "base/varint.h"
#include "client/proto/limits.h"
#include "storage/state/commands/leases/lease_rows.h"
#include "storage/state/db/database.h"
#include "storage/state/db/database_builder.h"
#include "storage/state/history/history_rows.h"
#include "storage/state/ordered_number.h"
#include "storage/state/stored_record.h"
#include "storage/state/values/value_reference.h"
#include "tools/common/progress.h"

namespace quorate::convert {
namespace {

namespace lease_rows = storage::lease_rows;
using storage::Sorter;

constexpr std::size_t kSortedRunBytes = 32 << 20;

class ScratchFiles final : public storage::Scratch {
 public:
  ScratchFiles(storage::FileSystem& files, const std::string& directory)
      : files_(files), path_(directory + "/runs") {}

  Result<std::unique_ptr<storage::File>> CreateFile() override {
    auto file = files_.Open(path_, storage::OpenMode::kCreate);
    if (file) QUORATE_RETURN_IF_ERROR(files_.Remove(path_));
    return file;
  }
  Status CheckSpace() override { return {}; }

 private:
  storage::FileSystem& files_;
  const std::string path_;
};

// Frees the sorter's disk space afterwards.
Status DrainWithProgress(std::unique_ptr<Sorter> sorter, const char* activity, bool verbose,
                         const Sorter::Visitor& visit) {
  tools::Progress progress(activity, sorter->size(), verbose);
  std::uint64_t done = 0;
  return sorter->ForEach([&](std::string_view key, std::string_view value) {
    ++done;
    progress.Update(done, done);
    return visit(key, value);
  });
}

// A version's name is its past row and its number within the revision. Its value is the new record,
// or empty for a deletion. Oversized versions have all been replaced below the floor.
Status AddVersions(const BoltReader& file, bool verbose, Sorter& versions) {
  tools::Progress progress("sorting", file.bytes(), verbose, " MiB");
  std::string name;
  std::string record;
  QUORATE_RETURN_IF_ERROR(ForEachEtcdChange(file, [&](const EtcdChange& change) {
    progress.Update(change.progress >> 20, change.progress);
    if (!FitsLimits(change)) return Status();
    name.clear();
    storage::AppendPastRow(name, change.key, change.revision);
    storage::AppendOrdered(name, change.number);
    if (change.deleted()) return versions.Add(name, {});
    record.assign(storage::RecordPrefix(change.head).view()).append(change.value);
    return versions.Add(name, record);
  }));
  return {};
}

// Turns sorted versions into records, rows and separate values.
class VersionWriter {
 public:
  VersionWriter(const Survey& survey, storage::DatabaseBuilder& database, Sorter& rows,
                Sorter& values)
      : survey_(survey), database_(database), rows_(rows), values_(values) {
    history_.status = {.enabled = true,
                       .floor = survey.floor,
                       .retention_us = wire::kDefaultHistoryRetentionUs,
                       .max_bytes = wire::kDefaultHistoryBytes,
                       .removed_below = survey.floor,
                       .imported_through = survey.position.index};
  }

  Status Add(std::string_view name, std::string_view record) {
    const std::string_view past_row = name.substr(0, name.size() - sizeof(std::uint64_t));
    name.remove_prefix(past_row.size());
    const auto number = static_cast<std::uint32_t>(storage::ConsumeOrdered(name).value_or(0));
    const std::uint64_t revision = storage::ParsePastRow(past_row, next_key_).value_or(0);
    if (next_key_ != key_) {
      QUORATE_RETURN_IF_ERROR(WriteRecord());
      key_.swap(next_key_);
      record_.clear();
      revision_ = 0;
    }
    // Several writes of one transaction to the same key become one change.
    if (std::exchange(revision_, revision) != revision && revision >= survey_.floor) {
      QUORATE_RETURN_IF_ERROR(WriteChange(past_row, number));
    }
    record_ = record;
    return {};
  }

  Result<WrittenState> Finish() {
    QUORATE_RETURN_IF_ERROR(WriteRecord());
    QUORATE_RETURN_IF_ERROR(rows_.Add(storage::kHistoryStateRow, EncodeHistoryState(history_)));
    written_.changes = history_.status.changes;
    return written_;
  }

 private:
  Status WriteChange(std::string_view past_row, std::uint32_t number) {
    const std::uint64_t bytes = storage::ChangeBytes(key_, past_row, record_.size());
    history_.status.bytes += bytes;
    ++history_.status.changes;
    history_.last_change = std::max(history_.last_change, revision_);
    std::string value;
    storage::AppendVarint(value, bytes);
    QUORATE_RETURN_IF_ERROR(rows_.Add(storage::ChangeRow(revision_, number), value.append(key_)));
    QUORATE_RETURN_IF_ERROR(SeparateValue());
    return rows_.Add(past_row, record_);
  }

  Status WriteRecord() {
    if (record_.empty()) return {};
    ++written_.keys;
    std::string_view value = record_;
    storage::RecordHead head = storage::TakeRecordHead(value).value_or(storage::RecordHead());
    if (std::ranges::binary_search(survey_.leases, head.lease, {}, &EtcdLease::id)) {
      QUORATE_RETURN_IF_ERROR(rows_.Add(lease_rows::Key(head.lease, key_), {}));
    } else if (head.lease != 0) {
      if (written_.orphans++ == 0) written_.first_orphan = key_;
      head.lease = 0;
      record_ = storage::EncodeRecord(head, value);
    }
    QUORATE_RETURN_IF_ERROR(SeparateValue());
    return database_.Add(storage::Family::kRecords, key_, record_);
  }

  // Replaces `record_` by a reference if its value is long. Only a key's last version in a revision
  // is stored, and only once, so no name repeats.
  Status SeparateValue() {
    std::string_view value = record_;
    const std::optional<storage::RecordHead> head = storage::TakeRecordHead(value);
    if (!head || value.size() < storage::DatabaseOptions().min_separate_bytes) return {};
    QUORATE_RETURN_IF_ERROR(values_.Add(storage::ValueName{head->mod_index, key_}.Encode(), value));
    const std::string_view prefix(record_.data(), record_.size() - value.size());
    record_ = storage::ValueReference{head->mod_index, prefix, value.size()}.Encode();
    return {};
  }

  const Survey& survey_;
  storage::DatabaseBuilder& database_;
  Sorter& rows_;
  Sorter& values_;
  storage::HistoryState history_;
  WrittenState written_;
  std::string next_key_;  // a reused buffer
  // These describe the last version.
  std::string key_;
  std::string record_;
  std::uint64_t revision_ = 0;
};

std::uint64_t ToLeaseMicros(std::int64_t seconds) {
  constexpr std::uint64_t kSecondUs = 1'000'000;
  const auto valid = std::clamp<std::int64_t>(seconds, wire::kMinLeaseTtlUs / kSecondUs,
                                              wire::kMaxLeaseTtlUs / kSecondUs);
  return static_cast<std::uint64_t>(valid) * kSecondUs;
}

// The cluster clock starts at 0, so a deadline is the time that is left. etcd records no owners.
Status AddLeases(const std::vector<EtcdLease>& leases, Sorter& rows) {
  if (leases.empty()) return {};
  for (const auto& [id, ttl_seconds, remaining_seconds] : leases) {
    const std::uint64_t ttl_us = ToLeaseMicros(ttl_seconds);
    const std::uint64_t left_us =
        remaining_seconds > 0 ? std::min(ToLeaseMicros(remaining_seconds), ttl_us) : ttl_us;
    const storage::Lease lease{.id = id, .ttl_us = ttl_us, .deadline_us = left_us};
    QUORATE_RETURN_IF_ERROR(rows.Add(lease_rows::Head(id), lease_rows::Encode(lease)));
    QUORATE_RETURN_IF_ERROR(rows.Add(lease_rows::Due(lease.deadline_us, id), {}));
  }
  std::string counts;
  storage::AppendVarints(counts, leases.size(), 0U);
  return rows.Add(lease_rows::kCount, counts);
}

}  // namespace

Result<WrittenState> WriteState(storage::FileSystem& files, const BoltReader& file,
                                const Survey& survey, const std::string& scratch, bool verbose) {
  ScratchFiles runs(files, scratch);
  auto versions = std::make_unique<Sorter>(runs, kSortedRunBytes);
  auto rows = std::make_unique<Sorter>(runs, kSortedRunBytes);
  auto values = std::make_unique<Sorter>(runs, kSortedRunBytes);
  const auto created =
      storage::DatabaseBuilder::Create(scratch + "/database", {.block_cache_bytes = 8 << 20});
  if (!created) return Forward(created);
  storage::DatabaseBuilder& database = **created;

  QUORATE_RETURN_IF_ERROR(AddVersions(file, verbose, *versions));
  VersionWriter writer(survey, database, *rows, *values);
  QUORATE_RETURN_IF_ERROR(DrainWithProgress(std::move(versions), "writing keys", verbose,
                                            std::bind_front(&VersionWriter::Add, &writer)));
  Result<WrittenState> written = writer.Finish();
  if (!written) return written;
  QUORATE_RETURN_IF_ERROR(
      DrainWithProgress(std::move(values), "writing values", verbose,
                        std::bind_front(&storage::DatabaseBuilder::AddValue, &database)));

  QUORATE_RETURN_IF_ERROR(AddLeases(survey.leases, *rows));
  for (const auto& [name, value] : survey.access.rows) {
    QUORATE_RETURN_IF_ERROR(rows->Add(name, value));
  }
  QUORATE_RETURN_IF_ERROR(DrainWithProgress(
      std::move(rows), "writing history", verbose,
      std::bind_front(&storage::DatabaseBuilder::Add, &database, storage::Family::kRows)));
  written->directory = scratch + "/snapshot";
  QUORATE_RETURN_IF_ERROR(database.Finish(survey.position, written->directory));
  return written;
}

}  // namespace quorate::convert
