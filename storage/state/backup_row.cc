#include "storage/state/backup_row.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/little_endian.h"
#include "storage/state/stored_record.h"

namespace quorate::storage {
namespace {

constexpr std::string_view kBackupRow = "backup/record";

void WriteBackupRecord(const BackupRecord& record, KeySpace& rows) {
  std::string row;
  AppendInt(row, record.current_at_us);
  AppendInt(row, record.index);
  AppendInt(row, record.max_age_us);
  AppendInt(row, record.expected_since_us);
  if (record.sent_at_us != 0) {
    AppendInt(row, record.sent_at_us);
    AppendInt(row, record.sent_index);
  }
  rows.PutRow(kBackupRow, row);
}

// A time in the future comes from a wrong clock, and would hide an overdue backup.
BackupRecord WithBackupUpdate(BackupRecord record, const wire::UpdateBackups& update) {
  const std::uint64_t now_us = update.now_us();
  if (record.max_age_us == 0 || record.expected_since_us > now_us)
    record.expected_since_us = now_us;
  if (update.has_max_age_us()) {
    record.max_age_us = update.max_age_us();
  } else if (update.has_sent_at_us()) {
    record.sent_at_us = std::min<std::uint64_t>(update.sent_at_us(), now_us);
    record.sent_index = record.sent_at_us != 0 ? update.index() : 0;
  } else if (update.current_at_us() >= record.current_at_us || record.current_at_us > now_us) {
    record.current_at_us = std::min<std::uint64_t>(update.current_at_us(), now_us);
    record.index = update.index();
  }
  return record;
}

}  // namespace

Result<BackupRecord> ReadBackupRecord(const ReadableState& state) {
  const Result<std::optional<std::string>> read = state.GetRow(kBackupRow);
  if (!read) return Forward(read);
  const std::optional<std::string>& row = *read;
  if (!row) return BackupRecord{};
  const std::string_view bytes = *row;
  const bool has_sent = bytes.size() == 6 * sizeof(std::uint64_t);
  if (!has_sent && bytes.size() != 4 * sizeof(std::uint64_t)) return FailForm();
  const auto field = [bytes](std::size_t number) {
    return LoadInt<std::uint64_t>(bytes, number * sizeof(std::uint64_t));
  };
  if (!has_sent) return BackupRecord{field(0), field(1), field(2), field(3)};
  return BackupRecord{field(0), field(1), field(2), field(3), field(4), field(5)};
}

Status ExecuteBackupUpdate(const wire::UpdateBackups& update, KeySpace& rows, Applied& applied) {
  if (!update.has_max_age_us() && update.current_at_us() == 0 && update.sent_at_us() == 0) {
    applied.outcome = Outcome::kRejected;
    return {};
  }
  const Result<BackupRecord> record = ReadBackupRecord(rows);
  if (!record) return Forward(record);
  WriteBackupRecord(WithBackupUpdate(*record, update), rows);
  return {};
}

}  // namespace quorate::storage
