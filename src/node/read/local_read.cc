#include "src/node/read/local_read.h"

#include "base/situation.h"
#include "raft/injected_bugs.h"

namespace quorate::server {

using storage::Locality;

void TryLocalRead(Read& read, std::span<const KeySet::Span> spans,
                  const storage::NoticeBoard& board, raft::Index applied,
                  std::optional<raft::Duration> age) {
  read.locality = spans.empty() ? Locality::kUnvisitedKeys : board.Judge(spans, age);
  if (read.locality != Locality::kLocal) return;
  if (read.need.min_index > applied && read.need.on_unmet != OnUnmet::kWait) {
    read.locality = Locality::kTokenAhead;
    return;
  }
  read.need.max_age.reset();
}

bool MustWithdrawLocalRead(const Read& read, Locality found) {
  QUORATE_INJECTED_BUG(kLocalExpiringKeys) {
    if (found == Locality::kMayExpire) return false;
  }
  return read.locality == Locality::kLocal && found != Locality::kLocal;
}

void WithdrawLocalRead(Read& read, Locality reason) {
  QUORATE_SITUATION("local-read-withdrawn");
  read.locality = reason;
  read.need.max_age = raft::Duration(0);
  read.confirmation.reset();
}

}  // namespace quorate::server
