#include "src/server/sessions/session_directory.h"

#include <chrono>

namespace quorate::server {

// A session's ID is the index of the entry that opened it.
SessionDirectory::Entry SessionDirectory::NewEntry(std::uint64_t id, raft::Time now) const {
  constexpr std::chrono::seconds kPrecision{3};
  return {.first_seen = now,
          .exact = progress_ && id > progress_->index && now - progress_->at <= kPrecision};
}

void SessionDirectory::Sweep(const std::vector<std::uint64_t>& ids,
                             const std::optional<Progress>& progress, raft::Time now) {
  auto next = entries_.begin();
  for (const std::uint64_t id : ids) {
    while (next != entries_.end() && next->first < id) next = entries_.erase(next);
    if (next != entries_.end() && next->first == id) {
      ++next;
    } else {
      entries_.emplace_hint(next, id, NewEntry(id, now));
    }
  }
  entries_.erase(next, entries_.end());
  progress_ = progress;
}

void SessionDirectory::OnOpened(std::uint64_t id, raft::Time now) {
  entries_[id] = {.first_seen = now, .exact = true};
}

void SessionDirectory::OnUsed(std::uint64_t id, const std::string& address,
                              const std::string& client, raft::Term term, raft::Time now) {
  const auto [found, added] = entries_.try_emplace(id);
  Entry& entry = found->second;
  if (added) entry = NewEntry(id, now);
  entry.term = term;
  entry.address = address;
  entry.client = client;
}

SessionDirectory::Facts SessionDirectory::Find(std::uint64_t id, raft::Term term,
                                               raft::Time now) const {
  const auto found = entries_.find(id);
  const Entry entry = found != entries_.end() ? found->second : NewEntry(id, now);
  Facts facts{.age = now - entry.first_seen, .exact = entry.exact};
  if (entry.term == term) {
    facts.address = entry.address;
    facts.client = entry.client;
  }
  return facts;
}

}  // namespace quorate::server
