// Decides which commands a database at its size limit rejects. It accepts those that delete or
// renew data, unless their side effects would let it keep growing. Thread-safe.
#pragma once

#include <cstdint>

#include "storage/state/history_status.h"

namespace quorate::wire {
class Command;
}

namespace quorate::storage {
struct HeldResponses;
}

namespace quorate::server {

// How much of its reserve a full database has used. The reserve applies to each amount separately.
struct ReserveUse {
  std::uint64_t reserve_bytes = 0;
  std::uint64_t grown_bytes = 0;     // of the database, since it became full
  std::uint64_t response_bytes = 0;  // the result of ChargedResponseBytes()
};

// Sessions keep `total` bytes of responses until they are acknowledged. The largest holder has one
// half of the reserve, and all others share the second half. Returns an amount that exceeds the
// reserve if the writer's half is used up.
std::uint64_t ChargedResponseBytes(std::uint64_t total, const storage::HeldResponses& held);

// True if a full database must reject the command.
bool MayGrowDatabase(const wire::Command& command, const storage::HistoryStatus& history = {},
                     const ReserveUse& use = {});

}  // namespace quorate::server
