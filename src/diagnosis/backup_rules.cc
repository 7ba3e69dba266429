// The rule for overdue backups.
#include <string>

#include "src/diagnosis/diagnosis.h"
#include "src/format/backups.h"

namespace quorate::diagnosis {

void FindOverdueBackup(const Histories& nodes, Findings& findings) {
  const NodeStatus* latest = nullptr;
  for (const NodeHistory& node : nodes) {
    const NodeStatus* status = node.status();
    if (status != nullptr && (latest == nullptr || status->applied > latest->applied))
      latest = status;
  }
  if (latest == nullptr) return;
  const BackupStatus backup = latest->backup.value_or(BackupStatus{});
  if (!backup.overdue) return;
  std::string what = "no backup has completed in time. Last backup: " + DescribeLastBackup(backup);
  std::string remedy = "read the log of the backup job, and run the job again. ";
  if (HasUnconfirmedBackup(backup)) {
    what +=
        ". A later one (" + DescribeSentBackup(backup) +
        ") was sent as a stream, but `quorate confirm-backup` has not reported that it was stored";
  }
  if (HasUnconfirmedBackup(backup) || !backup.tracks_streams) {
    remedy += "A job that streams its backup must end with `quorate confirm-backup`. ";
  }
  remedy += "If this cluster needs no backups, run `quorate expect-backups off`";
  findings.push_back({Kind::kBackupOverdue, what, remedy, {}});
}

}  // namespace quorate::diagnosis
