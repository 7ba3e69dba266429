// Decides whether a strong-local read needs a confirmation. If its keys are known to be current,
// only its token remains to be met, and the read path treats it as a session read.
#pragma once

#include <optional>
#include <span>

#include "base/key_set.h"
#include "src/node/read/read_path.h"
#include "storage/state/global/notice_board.h"

namespace quorate::server {

// Call it before the read is decided. `spans` are all keys on which the reply depends, and are
// empty if those are unknown. `age` is that of the state at `applied` when the read arrived.
void TryLocalRead(Read& read, std::span<const KeySet::Span> spans,
                  const storage::NoticeBoard& board, raft::Index applied,
                  std::optional<raft::Duration> age);

// Call it after the records were read. `found` is kLocal unless they have shown an obstacle.
bool MustWithdrawLocalRead(const Read& read, storage::Locality found);
// Makes it an ordinary strong read, which must be decided and executed again.
void WithdrawLocalRead(Read& read, storage::Locality reason);

}  // namespace quorate::server
