#include "src/server/watch/watch_set.h"

#include <algorithm>
#include <utility>

namespace quorate::server {

void WatchSet::Add(Watch watch) {
  matched_ = empty() ? watch.from : std::min(matched_, watch.from);
  const Id id = ++last_id_;
  Entry& stored = by_id_.emplace(id, Entry{std::move(watch)}).first->second;
  stored.deadline = deadlines_.emplace(stored.watch.request.deadline, id);
  if (stored.watch.answer_at != 0) by_answer_at_.emplace(stored.watch.answer_at, id);
  if (stored.watch.from > matched_) {
    ahead_.emplace(stored.watch.from, id);
  } else {
    ranges_.Insert(id, stored.watch.first, stored.watch.last);
  }
}

Watch WatchSet::Remove(Id id) {
  const auto found = by_id_.find(id);
  Entry& stored = found->second;
  deadlines_.erase(stored.deadline);
  by_answer_at_.erase({stored.watch.answer_at, id});
  if (ahead_.erase({stored.watch.from, id}) == 0) ranges_.Erase(id, stored.watch.first);
  Watch watch = std::move(stored.watch);
  by_id_.erase(found);
  watch.from = std::max(watch.from, matched_);
  return watch;
}

// Indexes the watches that start before `index`. Returns false if `allowance` is used up first.
bool WatchSet::IndexBefore(raft::Index index, std::size_t& allowance) {
  for (; !ahead_.empty() && ahead_.begin()->first < index; --allowance) {
    if (allowance == 0) return false;
    const Id id = ahead_.extract(ahead_.begin()).value().second;
    const Watch& watch = by_id_.at(id).watch;
    ranges_.Insert(id, watch.first, watch.last);
  }
  return true;
}

bool WatchSet::Take(std::string_view key, std::vector<Watch>& found) {
  while (const auto id = ranges_.Find(key)) {
    if (found.size() >= kMaxTaken) return false;
    found.push_back(Remove(*id));
  }
  return true;
}

bool WatchSet::TakeDue(raft::Index applied, std::vector<Watch>& found) {
  while (!by_answer_at_.empty() && by_answer_at_.begin()->first <= applied) {
    if (found.size() >= kMaxTaken) return false;
    found.push_back(Remove(by_answer_at_.begin()->second));
  }
  return true;
}

bool WatchSet::TakeCompacted(raft::Index compacted_through, std::vector<Watch>& found) {
  std::size_t allowance = kMaxTaken;
  if (!IndexBefore(compacted_through, allowance)) return false;
  while (const auto id = ranges_.Any()) {
    if (found.size() >= kMaxTaken) return false;
    found.push_back(Remove(*id));
  }
  matched_ = compacted_through;
  return true;
}

bool WatchSet::Match(const storage::ChangeLog& changes, raft::Index applied,
                     std::vector<Watch>& found) {
  if (!TakeDue(applied, found)) return false;
  const raft::Index compacted_through = changes.compacted_through();
  if (compacted_through > matched_ && !TakeCompacted(compacted_through, found)) return false;
  const std::size_t first = found.size();
  std::vector<raft::Index> unchanged_until;  // for each watch from `first` on
  std::size_t allowance = kMaxTaken;
  std::size_t examined = 0;
  raft::Index entry = 0;
  raft::Index done = std::max(matched_, applied);
  const bool known = changes.ForEach(matched_, applied, [&](const storage::KeyChange& change) {
    const bool in_time = examined++ < kMaxChanges || change.index == entry;
    entry = change.index;
    const bool complete = in_time && IndexBefore(entry, allowance) && Take(change.key, found);
    unchanged_until.resize(found.size() - first, entry - 1);
    if (!complete) done = entry - 1;
    return complete && !empty();
  });
  if (!known) return false;  // the log dropped changes meanwhile, so some may have been skipped
  for (std::size_t i = first; i < found.size(); ++i) {
    found[i].from = std::max(found[i].from, unchanged_until[i - first]);
  }
  matched_ = done;
  return done >= applied;
}

void WatchSet::DropOrphans() {
  for (auto next = by_id_.begin(); next != by_id_.end();) {
    const auto& [id, entry] = *next++;
    if (entry.watch.request.client->connection == nullptr) Remove(id);
  }
}

void WatchSet::TakeExpired(raft::Time now, std::vector<Watch>& found) {
  while (!deadlines_.empty() && deadlines_.begin()->first <= now && found.size() < kMaxTaken) {
    found.push_back(Remove(deadlines_.begin()->second));
  }
}

}  // namespace quorate::server
