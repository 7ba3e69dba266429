// The text and JSON forms of the cluster's last backup.
#pragma once

#include <string>

#include "quorate/status.h"
#include "src/format/replies.h"

namespace quorate {

Json BackupStatusJson(const BackupStatus& backup);
// "2026-03-01T02:00:07Z (5h ago), index 1042, expected every 26h", or "none recorded".
std::string DescribeLastBackup(const BackupStatus& backup);

// True if a stream was sent that is newer than the last backup.
bool HasUnconfirmedBackup(const BackupStatus& backup);
// "2026-03-01T02:00:07Z, index 1042". A stream must have been sent.
std::string DescribeSentBackup(const BackupStatus& backup);

}  // namespace quorate
