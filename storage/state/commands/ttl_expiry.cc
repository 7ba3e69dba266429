#include "storage/state/commands/ttl_expiry.h"

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include "base/situation.h"
#include "client/proto/limits.h"
#include "raft/injected_bugs.h"
#include "storage/state/commands/leases/lease_rows.h"
#include "storage/state/commands/sessions.h"
#include "storage/state/ordered_number.h"
#include "storage/state/ranges/attached_key_window.h"

namespace quorate::storage {
namespace {

static_assert(kMaxStepKeys == wire::kMaxExpiredKeys);

constexpr std::string_view kDeadlineRowsEnd = "deadline0";

std::string DeadlineRow(std::uint64_t deadline_us, std::string_view key) {
  std::string row(TtlExpiry::kRowPrefix);
  AppendOrdered(row, deadline_us);
  return row.append(key);
}

// Returns the row's deadline and leaves only the key in `row`.
std::uint64_t ConsumeDeadline(std::string_view& row) {
  row.remove_prefix(TtlExpiry::kRowPrefix.size());
  return ConsumeOrdered(row).value_or(0);
}

Result<std::optional<RecordHead>> ReadExpiringHead(std::string_view key, const KeySpace& keys,
                                                   StepBudget& step) {
  const Result<std::optional<SharedRecord>> found = keys.GetShared(key, /*with_value=*/false);
  if (!found) return Forward(found);
  const std::optional<SharedRecord>& record = *found;
  step.SpendBytes(key.size() + (record ? record->value_bytes : 0));
  return record ? std::optional(record->head) : std::nullopt;
}

void DeleteExpiredKey(std::string_view key, const RecordHead& head, Features features,
                      KeySpace& keys) {
  keys.Delete(key);
  if (!features.Has(feature::kBoundedWork)) return;
  if (head.owner != 0) keys.DeleteRow(Sessions::AttachedRow(head.owner, key));
  if (head.lease != 0) keys.DeleteRow(lease_rows::Key(head.lease, key));
}

}  // namespace

std::uint64_t TtlExpiry::DeadlineFor(Features features, std::uint64_t clock_us,
                                     std::uint64_t ttl_us) {
  if (ttl_us == 0 || !features.Has(feature::kKeyTtl)) return 0;
  return clock_us + std::min(ttl_us, wire::kMaxKeyTtlUs);
}

void TtlExpiry::Add(std::uint64_t deadline_us, std::string_view key, KeySpace& keys) {
  keys.PutRow(DeadlineRow(deadline_us, key), {});
  next_deadline_us_ = std::min(next_deadline_us_, deadline_us);
}

void TtlExpiry::Remove(std::uint64_t deadline_us, std::string_view key, KeySpace& keys) {
  keys.DeleteRow(DeadlineRow(deadline_us, key));
}

// The search starts at next_deadline_us_, to avoid skipping the tombstones of earlier rows each
// time.
Result<bool> TtlExpiry::HasDueKeys(std::uint64_t clock_us, KeySpace& keys) {
  if (next_deadline_us_ > clock_us) return false;
  const auto rows = keys.RowNames(DeadlineRow(next_deadline_us_, {}), kDeadlineRowsEnd, 1);
  if (!rows) return Forward(rows);
  std::string_view first = rows->empty() ? std::string_view() : rows->front();
  next_deadline_us_ = rows->empty() ? kNoDeadline : ConsumeDeadline(first);
  return next_deadline_us_ <= clock_us;
}

Status TtlExpiry::ForEach(const ReadableState& state, std::uint64_t from_us,
                          const std::function<bool(std::uint64_t, std::string_view)>& visit) {
  const auto opened = state.NewCursor(Family::kRows, DeadlineRow(from_us, {}), kDeadlineRowsEnd);
  if (!opened) return Forward(opened);
  Cursor& rows = **opened;
  for (; rows.Valid(); rows.Next()) {
    std::string_view key = rows.key();
    const std::uint64_t deadline_us = ConsumeDeadline(key);
    if (!visit(deadline_us, key)) break;
  }
  return rows.status();
}

Status TtlExpiry::Expire(const wire::Expire& command, std::uint64_t clock_us, Features features,
                         StepBudget step, KeySpace& keys) {
  if (command.keys_size() > 0 && features.Has(feature::kAllowances)) {
    std::vector<std::string> named;
    for (const wire::Expire::Key& one : command.keys()) {
      if (one.deadline_us() != 0) named.push_back(DeadlineRow(one.deadline_us(), one.key()));
    }
    if (command.max_bytes() != 0) step.LimitBytes(command.max_bytes());
    QUORATE_RETURN_IF_ERROR(ExpireRows(named, clock_us, features, step, keys));
    // This only raises next_deadline_us_, so damage in the index must not fail the command.
    static_cast<void>(HasDueKeys(clock_us, keys));
    return {};
  }
  // One extra row is read to learn the next deadline.
  const auto rows =
      keys.RowNames(DeadlineRow(next_deadline_us_, {}), kDeadlineRowsEnd, step.keys_left() + 1);
  if (!rows) return Forward(rows);
  const Result<std::uint64_t> next_us = ExpireRows(*rows, clock_us, features, step, keys);
  if (!next_us) return Forward(next_us);
  next_deadline_us_ = *next_us;
  return {};
}

Result<std::uint64_t> TtlExpiry::ExpireRows(const std::vector<std::string>& rows,
                                            std::uint64_t clock_us, Features features,
                                            StepBudget step, KeySpace& keys) {
  std::uint64_t next_us = kNoDeadline;
  std::size_t expired = 0;
  // A key with a long value may have many outdated rows, so each key is read once.
  std::map<std::string_view, std::optional<RecordHead>> heads;
  ReadWindow window;
  const auto touch = [&](std::size_t number) {
    std::string_view key = rows[number];
    return ConsumeDeadline(key) <= clock_us ? TouchHead(keys, key) : 0;
  };
  std::size_t processed = 0;
  for (; processed < rows.size(); ++processed) {
    std::string_view key = rows[processed];
    const std::uint64_t deadline_us = ConsumeDeadline(key);
    const bool full = processed == step.keys_left() || !step.has_bytes_left() || keys.StepIsFull();
    if (deadline_us > clock_us || full) {
      next_us = deadline_us;
      break;
    }
    const auto [current, first_row] = heads.try_emplace(key);
    std::optional<RecordHead>& head = current->second;
    if (first_row) {
      const Result<std::optional<RecordHead>> read = window.ReadInList(
          processed, rows.size(), touch, [&] { return ReadExpiringHead(key, keys, step); });
      if (!read) return Forward(read);
      head = *read;
    }
    if (!head) continue;
    bool due = head->deadline_us == deadline_us;
    QUORATE_INJECTED_BUG(kOldDeadlineCounts) due = true;
    QUORATE_SITUATION_IF("deadline-outdated", !due);
    if (!due) continue;
    if (expired++ == 0) lag_us_ = clock_us - deadline_us;
    QUORATE_SITUATION("key-expired");
    DeleteExpiredKey(key, *head, features, keys);
    head.reset();
  }
  for (std::size_t i = 0; i < processed; ++i) keys.DeleteRow(rows[i]);
  expired_keys_ += expired;
  return next_us;
}

}  // namespace quorate::storage
