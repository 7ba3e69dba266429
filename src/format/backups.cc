#include "src/format/backups.h"

#include <chrono>
#include <cstdint>
#include <format>

#include "client/common/quantity.h"

namespace quorate {
namespace {

std::int64_t InWholeSeconds(std::chrono::microseconds time) {
  return std::chrono::floor<std::chrono::seconds>(time).count();
}

std::string FormatBackupTime(UnixTime time) {
  return std::format("{:%FT%TZ}", std::chrono::floor<std::chrono::seconds>(time));
}

std::string FormatBackupAge(std::chrono::microseconds age) {
  using std::chrono::floor;
  if (age >= std::chrono::hours(2)) return FormatDuration(floor<std::chrono::hours>(age));
  if (age >= std::chrono::minutes(2)) return FormatDuration(floor<std::chrono::minutes>(age));
  return FormatDuration(floor<std::chrono::seconds>(age));
}

}  // namespace

Json BackupStatusJson(const BackupStatus& backup) {
  Json json;
  json["time"] = backup.current_at ? Json(FormatBackupTime(*backup.current_at)) : Json();
  json["age_seconds"] = backup.current_at ? Json(InWholeSeconds(backup.age)) : Json();
  json["index"] = backup.current_at ? Json(backup.index) : Json();
  json["max_age_seconds"] =
      backup.max_age.count() > 0 ? Json(InWholeSeconds(backup.max_age)) : Json();
  json["overdue"] = backup.overdue;
  if (HasUnconfirmedBackup(backup)) {
    json["unconfirmed"] = {{"time", FormatBackupTime(*backup.sent_at)},
                           {"index", backup.sent_index}};
  }
  return json;
}

std::string DescribeLastBackup(const BackupStatus& backup) {
  std::string text = "none recorded";
  if (backup.current_at) {
    // A node reports the age 0 for a time that its clock has not reached.
    const std::string age = backup.age.count() == 0 && backup.overdue
                                ? "in the future: a clock is or was wrong"
                                : FormatBackupAge(backup.age) + " ago";
    text = FormatBackupTime(*backup.current_at) + " (" + age + "), index " +
           std::to_string(backup.index);
  }
  if (backup.max_age.count() > 0) text += ", expected every " + FormatDuration(backup.max_age);
  return text;
}

bool HasUnconfirmedBackup(const BackupStatus& backup) {
  return backup.sent_at && *backup.sent_at > backup.current_at.value_or(UnixTime());
}

std::string DescribeSentBackup(const BackupStatus& backup) {
  return FormatBackupTime(backup.sent_at.value_or(UnixTime())) + ", index " +
         std::to_string(backup.sent_index);
}

}  // namespace quorate
