// The rule for overdue backups.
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
  findings.push_back(
      {Kind::kBackupOverdue,
       "no backup has completed in time. Last backup: " + DescribeLastBackup(backup),
       "read the log of the backup job, and run the job again. If this cluster needs "
       "no backups, run `quorate expect-backups off`",
       {}});
}

}  // namespace quorate::diagnosis
