#include "src/server/http/connection_table.h"

#include <algorithm>
#include <boost/asio/dispatch.hpp>
#include <functional>
#include <unordered_map>
#include <utility>

#include "src/server/http/http_limits.h"

namespace quorate::server {

void ConnectionRecord::SetUser(const std::string& name) {
  user = name.empty() ? 0 : std::hash<std::string>()(name) | 1;
}

bool ConnectionTable::Admit(const Record& newcomer) {
  Evicted evicted;
  bool admitted = false;
  {
    const MutexLock lock(mutex_);
    admitted = MakeRoom(evicted);
    if (admitted) newcomer->position = records_.insert(records_.end(), newcomer);
    size_ = records_.size();
  }
  if (!admitted) ++rejections_;
  Close(evicted);
  return admitted;
}

void ConnectionTable::SetStage(ConnectionRecord& record, Stage stage) {
  if (stage != Stage::kBusy)
    record.since.store(ConnectionRecord::Clock::now(), std::memory_order_relaxed);
  const Stage before = record.stage.load(std::memory_order_relaxed);
  record.stage.store(stage, std::memory_order_release);
  if (before == Stage::kIncomplete) --incomplete_;
  if (stage == Stage::kIncomplete && ++incomplete_ > kHttpMaxIncomplete) LimitIncomplete();
}

void ConnectionTable::Remove(ConnectionRecord& record) {
  SetStage(record, Stage::kBusy);
  Evicted closed;
  const MutexLock lock(mutex_);
  Take(&record, closed);
}

bool ConnectionTable::EvictOldest(Stage stage) {
  Evicted evicted;
  {
    const MutexLock lock(mutex_);
    Take(Oldest(stage), evicted);
  }
  Close(evicted);
  return !evicted.empty();
}

void ConnectionTable::EvictExcess() {
  Evicted evicted;
  {
    const MutexLock lock(mutex_);
    TakeExcess(evicted);
  }
  Close(evicted);
}

void ConnectionTable::LimitIncomplete() {
  Evicted evicted;
  {
    const MutexLock lock(mutex_);
    const auto incomplete = std::ranges::count_if(
        records_, [](const Record& record) { return record->stage == Stage::kIncomplete; });
    if (std::cmp_greater(incomplete, kHttpMaxIncomplete)) Take(Oldest(Stage::kIncomplete), evicted);
  }
  Close(evicted);
}

// At the limit, the connection that has been idle longest is closed, so that idle clients cannot
// lock out others, especially probes.
// If large users keep the last sixteenth busy, a few newcomers may exceed the limit until their
// users are known.
bool ConnectionTable::MakeRoom(Evicted& evicted) {
  if (size_ < limit_) return true;
  TakeExcess(evicted);
  const Census census = Count();
  if (census.of_large_users > limit_ - limit_ / 16) {
    if (Take(census.longest_idle, evicted) || size_ < limit_ + kHttpFewConnections) return true;
  }
  return Take(Oldest(Stage::kIdle), evicted) || Take(Oldest(Stage::kIncomplete), evicted);
}

// A newcomer of a large user is closed itself, and one of a small user displaces another.
void ConnectionTable::TakeExcess(Evicted& evicted) {
  while (size_ > limit_) {
    const Census census = Count();
    if (census.identified <= limit_ || census.newest == nullptr) return;
    ++rejections_;
    Take(census.longest_idle != nullptr ? census.longest_idle : census.newest, evicted);
  }
}

ConnectionTable::Census ConnectionTable::Count() const {
  Census census;
  std::unordered_map<std::size_t, std::size_t> by_user;
  for (const Record& record : records_) {
    const std::size_t user = record->user;
    if (user == 0) continue;
    ++census.identified;
    ++by_user[user];
  }
  if (by_user.empty()) return census;
  for (const Record& record : records_) {
    if (by_user[record->user] <= kHttpFewConnections) continue;
    ++census.of_large_users;
    census.newest = record.get();
    if (record->stage != Stage::kIdle) continue;
    if (census.longest_idle == nullptr ||
        record->since.load() < census.longest_idle->since.load()) {
      census.longest_idle = record.get();
    }
  }
  return census;
}

ConnectionRecord* ConnectionTable::Oldest(Stage stage) const {
  ConnectionRecord* oldest = nullptr;
  std::pair<bool, ConnectionRecord::Clock::time_point> lowest;
  for (const Record& record : records_) {
    if (record->stage != stage) continue;
    const std::pair rank(record->awaits_turn.load(), record->since.load());
    if (oldest != nullptr && rank >= lowest) continue;
    oldest = record.get();
    lowest = rank;
  }
  return oldest;
}

// Returns false if `record` is null, or has already left the table.
bool ConnectionTable::Take(ConnectionRecord* record, Evicted& evicted) {
  if (record == nullptr || !record->position) return false;
  const auto position = *record->position;
  record->position.reset();
  evicted.push_back(std::move(*position));
  records_.erase(position);
  size_ = records_.size();
  return true;
}

void ConnectionTable::Close(const Evicted& evicted) const {
  for (const Record& record : evicted) {
    boost::asio::dispatch(record->io, [record] {
      if (const auto connection = record->connection.lock()) connection->Close();
    });
  }
}

}  // namespace quorate::server
