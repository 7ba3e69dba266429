// Stores the BackupRecord in the row "backup/record", as u64 in the order of its fields. The last
// two are left out until a stream has been sent.
#pragma once

#include "client/proto/wire.pb.h"
#include "storage/state/backup_record.h"
#include "storage/state/key_space.h"

namespace quorate::storage {

Result<BackupRecord> ReadBackupRecord(const ReadableState& state);
Status ExecuteBackupUpdate(const wire::UpdateBackups& update, KeySpace& rows, Applied& applied);

}  // namespace quorate::storage
