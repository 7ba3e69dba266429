// What the cluster knows about its backups. Times are in microseconds since the Unix epoch.
#pragma once

#include <algorithm>
#include <cstdint>

namespace quorate::storage {

struct BackupRecord {
  std::uint64_t current_at_us = 0;  // when the data of the last backup was current; 0: no backup
  std::uint64_t index = 0;          // of that backup
  std::uint64_t max_age_us = 0;     // 0: backups are not expected
  std::uint64_t expected_since_us = 0;
  // Like the first two, for the last backup that was sent as a stream. Its receiver may have lost
  // it.
  std::uint64_t sent_at_us = 0;
  std::uint64_t sent_index = 0;

  bool IsOverdue(std::uint64_t now_us) const {
    const std::uint64_t start = std::max(current_at_us, expected_since_us);
    return max_age_us != 0 && now_us > start && now_us - start > max_age_us;
  }

  friend bool operator==(const BackupRecord&, const BackupRecord&) = default;
};

}  // namespace quorate::storage
