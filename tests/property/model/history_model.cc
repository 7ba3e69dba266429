#include "tests/property/model/history_model.h"

#include <algorithm>
#include <bit>
#include <iterator>

#include "client/proto/limits.h"

namespace quorate::property {
namespace {

template <typename... Numbers>
std::uint64_t VarintBytes(Numbers... numbers) {
  return (((static_cast<std::uint64_t>(std::bit_width(numbers | 1)) + 6) / 7) + ...);
}

// The size limit moves the floor, so these sizes are a part of the replicated behaviour.
std::uint64_t RecordBytes(const ModelRecord& record) {
  const storage::RecordHead& head = record.head;
  const std::uint64_t plain = VarintBytes(head.mod_index, head.owner) + record.value->size();
  if (head.version > 1 || head.lease != 0) {
    return plain + 3 + VarintBytes(head.create_index, head.version, head.lease, head.deadline_us);
  }
  return head.deadline_us == 0 ? plain : plain + 1 + VarintBytes(head.deadline_us);
}

std::uint64_t ChangeBytes(const std::string& key, const Keys& before) {
  constexpr std::uint64_t kOverhead = 27;
  // A row's name holds each eight bytes of the key in nine.
  const std::uint64_t groups = std::max<std::uint64_t>(1, (key.size() + 7) / 8);
  const auto old = before.find(key);
  return kOverhead + 9 * groups + key.size() + (old == before.end() ? 0 : RecordBytes(old->second));
}

bool IsValid(const wire::ChangeHistory& change) {
  if (!change.has_enable()) return change.disable();
  const std::uint64_t retention_us = change.retention_us();
  if (retention_us != 0 && retention_us < wire::kMinHistoryRetentionUs) return false;
  if (change.max_bytes() != 0 && change.max_bytes() < wire::kMinHistoryBytes) return false;
  return retention_us <= wire::kMaxHistoryRetentionUs &&
         change.enable().size() <= wire::kMaxKeyBytes;
}

std::string FloorResult(raft::Index floor) {
  wire::WriteResult result;
  result.set_floor(floor);
  return result.SerializeAsString();
}

}  // namespace

storage::RecordHead HistoryModel::Counted(const std::string& key, storage::RecordHead head) const {
  const bool continues = Covers(key) && Last().contains(key);
  head.create_index = continues ? Last().at(key).head.create_index : head.mod_index;
  head.version = continues ? Last().at(key).head.version + 1 : 1;
  return head;
}

Keys HistoryModel::AsOf(raft::Index index) const {
  Keys keys = states_.at(index);
  for (auto& [key, record] : keys) {
    for (auto state = states_.upper_bound(index); state != states_.end(); ++state) {
      const auto later = state->second.find(key);
      if (later == state->second.end()) break;
      if (later->second.head.mod_index != record.head.mod_index) break;
      record.head.deadline_us = later->second.head.deadline_us;
    }
  }
  return keys;
}

bool HistoryModel::ChangedSince(const wire::KeyRange& range, raft::Index index) const {
  for (auto state = states_.upper_bound(index); state != states_.end(); ++state) {
    for (const std::string& key : ChangedKeys(std::prev(state)->second, state->second)) {
      if (InRange(range, key)) return true;
    }
  }
  return false;
}

void HistoryModel::Change(const wire::ChangeHistory& change, storage::Applied& answer) {
  if (!IsValid(change)) {
    answer.outcome = storage::Outcome::kRejected;
    return;
  }
  if (change.has_enable() && status_.enabled && change.enable() != status_.prefix) {
    answer.outcome = storage::Outcome::kOtherPrefix;
    return;
  }
  if (change.has_enable() != status_.enabled) {
    RaiseFloor(always_empty_ && status_.floor == 0 ? 1 : answer.index);
  }
  if (!change.has_enable()) {
    status_.retention_us = status_.max_bytes = 0;
  } else {
    if (!status_.enabled) status_.retention_us = wire::kDefaultHistoryRetentionUs;
    if (!status_.enabled) status_.max_bytes = wire::kDefaultHistoryBytes;
    if (change.has_retention_us()) status_.retention_us = change.retention_us();
    if (change.has_max_bytes()) status_.max_bytes = change.max_bytes();
  }
  status_.enabled = change.has_enable();
  status_.prefix = change.enable();
  answer.result = FloorResult(status_.floor);
}

void HistoryModel::Compact(const wire::CompactHistory& compact, storage::Applied& answer) {
  const raft::Index floor = compact.index() == 0 ? answer.index - 1 : compact.index();
  if (!status_.enabled) {
    answer.outcome = storage::Outcome::kNoHistory;
  } else if (floor >= answer.index) {
    answer.outcome = storage::Outcome::kFutureIndex;
    answer.have = answer.index - 1;
  } else if (floor < status_.floor) {
    answer.outcome = storage::Outcome::kCompacted;
    answer.have = status_.floor;
  } else {
    RaiseFloor(floor);
    if (floor == 1) status_.removed_below = 2;
    answer.result = FloorResult(floor);
  }
}

void HistoryModel::Maintain(std::uint64_t clock_us) {
  constexpr std::uint64_t kMarkIntervalUs = 1'000'000;
  const auto is_over = [&](const Mark& mark) {
    return mark.index <= status_.floor ||
           (status_.retention_us != 0 && clock_us >= mark.clock_us + status_.retention_us);
  };
  for (; !marks_.empty() && is_over(marks_.front()); marks_.pop_front()) {
    RaiseFloor(marks_.front().index);
  }
  for (; !changes_.empty(); changes_.pop_front()) {
    const StoredChange& oldest = changes_.front();
    if (status_.max_bytes != 0 && status_.bytes > status_.max_bytes) RaiseFloor(oldest.index + 1);
    if (oldest.index >= status_.floor) break;
    status_.bytes -= oldest.bytes;
    --status_.changes;
  }
  status_.removed_below = std::max(status_.removed_below, status_.floor);
  const bool unmarked =
      last_change_ != 0 && last_change_ >= std::max(status_.floor, newest_mark_.index);
  if (unmarked &&
      (newest_mark_.index == 0 || clock_us >= newest_mark_.clock_us + kMarkIntervalUs)) {
    newest_mark_ = marks_.emplace_back(Mark{last_change_ + 1, clock_us});
  }
}

void HistoryModel::EndEntry(raft::Index index, const Keys& keys) {
  for (const std::string& key : ChangedKeys(Last(), keys)) {
    if (!Covers(key)) continue;
    changes_.push_back({index, ChangeBytes(key, Last())});
    status_.bytes += changes_.back().bytes;
    ++status_.changes;
    last_change_ = index;
  }
  states_[index] = keys;
  always_empty_ = always_empty_ && keys.empty();
  if (always_empty_) return;
  states_.erase(states_.begin(), states_.lower_bound(status_.enabled ? status_.floor : index));
}

void HistoryModel::Restore(const Keys& keys) {
  always_empty_ = false;
  states_.rbegin()->second = keys;
  if (status_.floor != 0) RaiseFloor(states_.rbegin()->first + 1);
}

void HistoryModel::RaiseFloor(raft::Index floor) {
  status_.floor = std::max(status_.floor, floor);
  if (changes_.empty()) status_.removed_below = status_.floor;
}

}  // namespace quorate::property
