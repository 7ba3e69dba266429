#include "src/server/reads/kept_views.h"

#include <utility>

#include "storage/state/history/read_history.h"

namespace quorate::server {

// A compaction may have been applied in the same batch as the write. It has only raised the floor,
// and a read needs no more than the changes after its index.
storage::Result<bool> KeptView::CanRead(std::string_view first, std::string_view last,
                                        raft::Index index) const {
  const auto history = storage::ReadHistoryStatus(*view);
  if (!history) return storage::Forward(history);
  if (!history->Covers(first, last) || index > view->at().index) return false;
  if (index >= history->FloorFor(index)) return true;
  return recorded_since && index >= *recorded_since &&
         (index + 1 == history->floor || index >= history->removed_below);
}

void KeptViews::Keep(const Client& client, raft::Index write, KeptView view, raft::Time now) {
  // The view of a repeated write is newer, and may already be compacted.
  if (Find(client, write, now) != nullptr) return;
  if (entries_.size() == kMaxViews) entries_.erase(entries_.begin());
  entries_.emplace(write, Entry{client.user, std::make_shared<KeptView>(std::move(view)), now});
}

std::shared_ptr<const KeptView> KeptViews::Find(const Client& client, raft::Index write,
                                                raft::Time now) {
  const auto found = entries_.find(write);
  if (found == entries_.end() || found->second.user != client.user) return nullptr;
  if (!client.memory->is_gateway()) return nullptr;
  found->second.last_used = now;
  return found->second.view;
}

void KeptViews::Sweep(raft::Time now) {
  std::erase_if(entries_,
                [now](const auto& entry) { return now - entry.second.last_used > kMaxIdle; });
}

}  // namespace quorate::server
