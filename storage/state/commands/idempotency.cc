#include "storage/state/commands/idempotency.h"

#include <algorithm>
#include <array>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "base/situation.h"
#include "base/varint.h"
#include "raft/injected_bugs.h"
#include "storage/state/ordered_number.h"
#include "storage/state/stored_record.h"

namespace quorate::storage {
namespace idempotency {
namespace {

constexpr std::string_view kResultRows = "idempotency/result/";
constexpr std::string_view kQueueRows = "idempotency/queue/";
constexpr std::string_view kQueueEnd = "idempotency/queue0";
constexpr std::string_view kUserRows = "idempotency/user/";
constexpr std::string_view kTotalRow = "idempotency/total";
// These two decide what commands do, so changing them needs a feature version.
constexpr std::uint64_t kOverheadBytes = 64;  // of the two rows of a result
constexpr std::uint64_t kHeldPerFreeByte = 3;

std::string NameOf(std::string_view user, std::string_view key) {
  std::string name;
  AppendVarint(name, user.size());
  return name.append(user).append(key);
}

std::string Row(std::string_view kind, std::string_view name) {
  return std::string(kind).append(name);
}

std::string QueueRow(raft::Index index) {
  std::string row(kQueueRows);
  AppendOrdered(row, index);
  return row;
}

// Removes the numbers from the front of `in`.
template <std::size_t count>
Result<std::array<std::uint64_t, count>> Take(std::string_view& in) {
  std::array<std::uint64_t, count> numbers{};
  for (std::uint64_t& number : numbers) {
    const std::optional<std::uint64_t> taken = TakeVarint(in);
    if (!taken) return FailForm();
    number = *taken;
  }
  return numbers;
}

// An absent row has zeros.
template <std::size_t count>
Result<std::array<std::uint64_t, count>> ReadNumbers(const ReadableState& state,
                                                     std::string_view name) {
  const Result<std::optional<std::string>> read = state.GetRow(name);
  if (!read) return Forward(read);
  const std::string row = read->value_or(std::string(count, '\0'));
  std::string_view in = row;
  return Take<count>(in);
}

Result<std::uint64_t> ReadUserBytes(const ReadableState& state, std::string_view user) {
  return ReadNumbers<1>(state, Row(kUserRows, user)).transform([](const auto& row) {
    return row[0];
  });
}

template <typename... Numbers>
void WriteCount(KeySpace& rows, std::string_view name, std::uint64_t bytes, Numbers... more) {
  if (bytes == 0) return rows.DeleteRow(name);
  std::string row;
  AppendVarints(row, bytes, more...);
  rows.PutRow(name, row);
}

void WriteTotal(KeySpace& rows, const IdempotencyTotal& total) {
  WriteCount(rows, kTotalRow, total.bytes, total.oldest_index, total.oldest_deadline_us);
}

// Returns false if the row is absent.
Result<bool> ReadResult(const ReadableState& state, std::string_view name,
                        std::uint64_t fingerprint, Applied& applied) {
  const Result<std::optional<std::string>> read = state.GetRow(Row(kResultRows, name));
  if (!read) return Forward(read);
  const std::optional<std::string>& row = *read;
  if (!row) return false;
  std::string_view in = *row;
  const auto numbers = Take<6>(in);
  if (!numbers) return Forward(numbers);
  const auto [stored_fingerprint, index, term, outcome, found, have] = *numbers;
  if (outcome > static_cast<std::uint64_t>(kLastOutcome)) return FailForm();
  if (stored_fingerprint != fingerprint) {
    applied.outcome = Outcome::kIdempotencyKeyReused;
    return true;
  }
  applied.repeated = true;
  applied.executed = {index, term};
  applied.outcome = static_cast<Outcome>(outcome);
  applied.found = found != 0;
  applied.have = have;
  applied.result = in;
  return true;
}

bool HasCommitted(const Applied& applied) {
  wire::WriteResult result;
  return applied.outcome == Outcome::kDone && result.ParseFromString(applied.result) &&
         result.range_transaction().succeeded();
}

struct Queued {
  raft::Index index = 0;
  std::uint64_t deadline_us = 0;
  std::uint64_t bytes = 0;
  std::string name;
  std::string user;
};

Result<Queued> ParseQueued(const Cursor& row) {
  std::string_view number = row.key().substr(kQueueRows.size());
  std::string_view in = row.stored();
  const std::optional<std::uint64_t> index = ConsumeOrdered(number);
  const auto head = Take<2>(in);
  const std::string_view name = in;
  const auto length = Take<1>(in);
  if (!index || !head || !length || (*length)[0] > in.size()) return FailForm();
  return Queued{*index, (*head)[0], (*head)[1], std::string(name),
                std::string(in.substr(0, (*length)[0]))};
}

// Returns the results to remove, and notes the oldest of the others in `total`.
Result<std::vector<Queued>> ReadDue(const ReadableState& state, std::uint64_t clock_us,
                                    IdempotencyTotal& total) {
  const auto opened = state.NewCursor(Family::kRows, QueueRow(total.oldest_index), kQueueEnd);
  if (!opened) return Forward(opened);
  std::vector<Queued> due;
  for (Cursor& row = **opened; row.Valid(); row.Next()) {
    Result<Queued> queued = ParseQueued(row);
    if (!queued) return Forward(queued);
    total.oldest_index = queued->index;
    total.oldest_deadline_us = queued->deadline_us;
    if (queued->deadline_us > clock_us || due.size() == kMaxForgottenResults) break;
    due.push_back(*std::move(queued));
  }
  QUORATE_RETURN_IF_ERROR((*opened)->status());
  return due;
}

}  // namespace
}  // namespace idempotency

Result<IdempotencyTotal> ReadIdempotencyTotal(const ReadableState& state) {
  return idempotency::ReadNumbers<3>(state, idempotency::kTotalRow).transform([](const auto& row) {
    return IdempotencyTotal{row[0], row[1], row[2]};
  });
}

Result<bool> IdempotentWrite::Admit(Applied& applied) {
  Result<bool> repeated = false;
  bool looks = true;
  QUORATE_INJECTED_BUG(kIgnoredIdempotencyKeys) looks = false;
  if (looks) repeated = Repeat(applied);
  if (!repeated) return Forward(repeated);
  QUORATE_SITUATION_IF("idempotent-write-repeated", *repeated);
  if (*repeated) return false;
  if (commit_only_ && OnlyChecksKey(command_)) return true;
  const Result<IdempotencyTotal> total = ReadIdempotencyTotal(rows_);
  if (!total) return Forward(total);
  const Result<std::uint64_t> user_bytes = idempotency::ReadUserBytes(rows_, command_.user());
  if (!user_bytes) return Forward(user_bytes);
  total_ = *total;
  user_bytes_ = *user_bytes;
  admitted_ = HasRoom();
  if (admitted_) return true;
  applied.outcome = Outcome::kTooManyResults;
  applied.have = user_bytes_;
  return false;
}

// Commands name their user only once the cluster has users, which may begin between two attempts.
Result<bool> IdempotentWrite::Repeat(Applied& applied) const {
  using idempotency::NameOf;
  using idempotency::ReadResult;
  const std::string& key = command_.idempotency().key();
  const std::uint64_t fingerprint = command_.idempotency().fingerprint();
  Result<bool> found = ReadResult(rows_, NameOf(command_.user(), key), fingerprint, applied);
  if (!found || *found || command_.user().empty()) return found;
  found = ReadResult(rows_, NameOf("", key), fingerprint, applied);
  if (!found || applied.repeated) return found;
  applied.outcome = Outcome::kDone;
  return false;
}

// No result is forgotten early, so a user's share must leave room for those who come later. A
// single user gets three quarters of the limit, and equally busy users converge on equal shares.
bool IdempotentWrite::HasRoom() const {
  const std::uint64_t limit = command_.idempotency().max_bytes();
  if (total_.bytes >= limit) return false;
  return command_.user().empty() ||
         user_bytes_ / idempotency::kHeldPerFreeByte < limit - total_.bytes;
}

void IdempotentWrite::Store(const Applied& applied, std::uint64_t clock_us) {
  using idempotency::Row;
  const Outcome outcome = applied.outcome;
  if (!admitted_ || outcome == Outcome::kDeferred || outcome == Outcome::kDenied ||
      outcome == Outcome::kTooManyLeases || outcome == Outcome::kResultLimit) {
    return;
  }
  const bool keeps_key_unused = commit_only_ && !idempotency::HasCommitted(applied);
  QUORATE_SITUATION_IF("idempotency-key-left-unused", keeps_key_unused);
  if (keeps_key_unused) return;
  const wire::Idempotency& key = command_.idempotency();
  const std::string name = idempotency::NameOf(command_.user(), key.key());
  const std::uint64_t bytes = idempotency::kOverheadBytes + 2 * name.size() + applied.result.size();
  const std::uint64_t deadline_us =
      clock_us + std::min<std::uint64_t>(key.lifetime_us(),
                                         std::numeric_limits<std::uint64_t>::max() - clock_us);
  std::string result;
  AppendVarints(result, key.fingerprint(), applied.index, applied.term,
                static_cast<std::uint64_t>(outcome), applied.found ? 1U : 0U, applied.have);
  rows_.PutRow(Row(idempotency::kResultRows, name), result.append(applied.result));
  std::string queued;
  AppendVarints(queued, deadline_us, bytes);
  rows_.PutRow(idempotency::QueueRow(applied.index), queued.append(name));
  idempotency::WriteCount(rows_, Row(idempotency::kUserRows, command_.user()), user_bytes_ + bytes);
  if (total_.bytes == 0)
    total_ = {.oldest_index = applied.index, .oldest_deadline_us = deadline_us};
  total_.bytes += bytes;
  idempotency::WriteTotal(rows_, total_);
}

Status ForgetResults(std::uint64_t clock_us, KeySpace& rows) {
  using idempotency::Row;
  Result<IdempotencyTotal> total = ReadIdempotencyTotal(rows);
  if (!total) return Forward(total);
  if (total->bytes == 0) return {};
  const auto due = idempotency::ReadDue(rows, clock_us, *total);
  if (!due) return Forward(due);
  std::map<std::string, std::uint64_t> freed;  // by user
  for (const idempotency::Queued& queued : *due) {
    rows.DeleteRow(Row(idempotency::kResultRows, queued.name));
    rows.DeleteRow(idempotency::QueueRow(queued.index));
    freed[queued.user] += queued.bytes;
    total->bytes -= queued.bytes;
  }
  for (const auto& [user, bytes] : freed) {
    const Result<std::uint64_t> held = idempotency::ReadUserBytes(rows, user);
    if (!held) return Forward(held);
    idempotency::WriteCount(rows, Row(idempotency::kUserRows, user), *held - bytes);
  }
  idempotency::WriteTotal(rows, *total);
  return {};
}

Status ReadOldestResults(const ReadableState& state) {
  Result<IdempotencyTotal> total = ReadIdempotencyTotal(state);
  if (!total) return Forward(total);
  const auto oldest =
      idempotency::ReadDue(state, std::numeric_limits<std::uint64_t>::max(), *total);
  if (!oldest) return Forward(oldest);
  std::set<std::string_view> users;
  for (const idempotency::Queued& queued : *oldest) {
    if (!users.insert(queued.user).second) continue;
    QUORATE_RETURN_IF_ERROR(idempotency::ReadUserBytes(state, queued.user));
  }
  return {};
}

}  // namespace quorate::storage
