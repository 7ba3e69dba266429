#include "src/node/expiry/damage_guard.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <optional>

#include "base/situation.h"
#include "client/common/fnv.h"
#include "storage/state/commands/idempotency.h"
#include "storage/state/commands/leases/lease_rows.h"
#include "storage/state/commands/sessions.h"
#include "storage/state/commands/ttl_expiry.h"

namespace quorate::server {
namespace {

// Writes wait for the checks. Each kind of work therefore starts no further check in a round once
// it has read as much as a few steps of expiry do.
constexpr std::size_t kMaxCheckedRows = 8 * storage::kMaxStepKeys;
constexpr std::size_t kMaxCheckedBytes = 2 * storage::kMaxStepBytes;
constexpr std::size_t kMaxFailedChecks = storage::kMaxStepKeys;
// A retry finds the work that no longer needs damaged data, as after a key was overwritten. It
// reads the bad sectors again, so the pause doubles. It also grows with the number of failures, so
// that repeating them delays other expiry only for a small part of the time.
constexpr std::uint64_t kMinRetryPauseUs = 5'000'000;
constexpr std::uint64_t kMaxRetryPauseUs = 300'000'000;
constexpr std::uint64_t kRetryPausePerFailureUs = 10'000;
// Rounds may follow each other at once, and remove only a few rows each. A check reads a whole
// step, so on an intact database without a backlog it also covers the rounds of this period.
constexpr std::uint64_t kCheckLastsUs = 100'000;

constexpr std::uint64_t kEndOfIndex = std::numeric_limits<std::uint64_t>::max();

storage::Status ForEachDueLease(const storage::ReadableState& view, std::uint64_t from_us,
                                const DamageGuard::LeaseVisitor& visit) {
  const auto opened = storage::lease_rows::DueFrom(view, from_us);
  if (!opened) return storage::Forward(opened);
  storage::Cursor& rows = **opened;
  for (; rows.Valid(); rows.Next()) {
    const storage::lease_rows::DueLease due = storage::lease_rows::DueAt(rows);
    if (!visit(due.deadline_us, due.id)) break;
  }
  return rows.status();
}

// Returns the deadline at which an index can be read again, after damage that follows `bad_us`.
// It doubles the distance and then bisects, which takes at most 128 seeks.
std::uint64_t FindEndOfDamage(std::uint64_t bad_us,
                              const std::function<bool(std::uint64_t)>& is_readable) {
  std::uint64_t good_us = 0;
  for (std::uint64_t distance = 1;; distance *= 2) {
    if (distance >= (kEndOfIndex - bad_us) / 2) return kEndOfIndex;
    good_us = bad_us + distance;
    if (is_readable(good_us)) break;
    bad_us = good_us;
  }
  while (good_us - bad_us > 1) {
    const std::uint64_t middle_us = bad_us + (good_us - bad_us) / 2;
    (is_readable(middle_us) ? good_us : bad_us) = middle_us;
  }
  return good_us;
}

}  // namespace

bool DamageGuard::Effort::exhausted() const {
  return rows >= kMaxCheckedRows || bytes >= kMaxCheckedBytes || failures >= kMaxFailedChecks;
}

// A lease's keys and its stale rows have separate visit limits. Both kinds of command look one row
// beyond their limits.
DamageGuard::DamageGuard()
    : leases_{storage::lease_rows::Key, 2 * (wire::kMaxVisitedKeys + 1)},
      sessions_{storage::Sessions::AttachedRow, kMaxSessionSteps * storage::kMaxStepKeys + 1} {}

void DamageGuard::BeginRound(const storage::StateMachine& state, std::uint64_t clock_us) {
  const bool corrupt = !state.corruption().empty();
  if (!corrupt || !corrupt_) {
    memory_ = {};
    leases_.next_keys.clear();
    sessions_.next_keys.clear();
    retried_at_us_ = clock_us;
    retry_pause_us_ = kMinRetryPauseUs;
  }
  corrupt_ = corrupt;
  state_ = &state;
  clock_us_ = clock_us;
  session_effort_ = {};
  if (clock_us < retried_at_us_ + retry_pause_us_ + memory_.failures * kRetryPausePerFailureUs) {
    return;
  }
  memory_ = {};
  retried_at_us_ = clock_us;
  retry_pause_us_ = std::min(2 * retry_pause_us_, kMaxRetryPauseUs);
}

// `resume_us` moves past the deferred rows, so later rounds neither read nor count them. It stops
// at the applied clock, because writes in flight may still add rows from there on.
template <typename Scan, typename Check, typename Visit>
storage::Status DamageGuard::WalkIndex(std::uint64_t from_us, std::uint64_t& resume_us,
                                       const Effort& effort, const Scan& scan, const Check& check,
                                       const Visit& visit) {
  if (!corrupt_) return scan(from_us, visit);
  if (resume_us > clock_us_) return {};
  std::uint64_t last_us = std::max(from_us, resume_us);
  std::uint64_t first_left_us = kEndOfIndex;
  storage::Status read = scan(last_us, [&](std::uint64_t deadline_us, auto item) {
    last_us = deadline_us;
    const bool ends = deadline_us > clock_us_ || effort.exhausted();
    const Verdict verdict = ends ? Verdict::kUndecided : check(deadline_us, item);
    if (verdict != Verdict::kDeferred) first_left_us = std::min(first_left_us, deadline_us);
    return verdict == Verdict::kReadable ? visit(deadline_us, item) : !ends;
  });
  if (read || first_left_us != kEndOfIndex) {
    resume_us = std::max(resume_us, std::min(first_left_us, state_->sessions().clock_us));
    return read;
  }
  Defer(read.error());
  resume_us = FindEndOfDamage(last_us, [&](std::uint64_t deadline_us) {
    return scan(deadline_us, [](std::uint64_t, auto) { return false; }).has_value();
  });
  return read;
}

storage::Status DamageGuard::ForEachKey(const storage::ReadableState& view, std::uint64_t from_us,
                                        const KeyVisitor& visit) {
  memory_.keys.erase(memory_.keys.begin(), memory_.keys.lower_bound({memory_.keys_from_us, 0}));
  Effort effort;
  const auto scan = [&](std::uint64_t first_us, const KeyVisitor& row) {
    return storage::TtlExpiry::ForEach(view, first_us, row);
  };
  const auto check = [&](std::uint64_t deadline_us, std::string_view key) {
    return CheckKey(view, deadline_us, key, effort);
  };
  return WalkIndex(from_us, memory_.keys_from_us, effort, scan, check, visit);
}

storage::Status DamageGuard::ForEachLease(const storage::ReadableState& view, std::uint64_t from_us,
                                          const LeaseVisitor& visit) {
  Effort effort;
  const auto scan = [&](std::uint64_t first_us, const LeaseVisitor& row) {
    return ForEachDueLease(view, first_us, row);
  };
  const auto check = [&](std::uint64_t /*deadline_us*/, std::uint64_t id) {
    if (memory_.leases.contains(id)) return Verdict::kDeferred;
    const Verdict verdict = CheckLease(view, id, effort);
    if (verdict == Verdict::kDeferred) memory_.leases.insert(id);
    return verdict;
  };
  return WalkIndex(from_us, memory_.leases_from_us, effort, scan, check, visit);
}

bool DamageGuard::MayEndSession(const storage::ReadableState& view, std::uint64_t id) {
  if (!corrupt_) return true;
  if (memory_.sessions.contains(id) || session_effort_.exhausted()) return false;
  const Verdict verdict = CheckAttachedKeys(view, sessions_, id, {}, session_effort_);
  if (verdict == Verdict::kDeferred) memory_.sessions.insert(id);
  return verdict == Verdict::kReadable;
}

std::size_t DamageGuard::LimitHistorySteps(const storage::ReadableState& view, std::size_t steps) {
  if (memory_.history) return 0;
  if (!NeedsCheck(history_check_due_us_, state_->sessions().history_backlog)) return steps;
  const storage::ReadableSteps readable = storage::ReadHistorySteps(view, steps);
  if (!readable.status) Defer(readable.status.error());
  memory_.history = !readable.status;
  return readable.steps;
}

bool DamageGuard::MayForgetResults(const storage::ReadableState& view, bool backlog) {
  if (memory_.results) return false;
  if (!NeedsCheck(results_check_due_us_, backlog)) return true;
  const storage::Status read = storage::ReadOldestResults(view);
  if (!read) Defer(read.error());
  memory_.results = !read;
  return read.has_value();
}

bool DamageGuard::NeedsCheck(std::uint64_t& due_us, bool backlog) const {
  if (!corrupt_ && !backlog && clock_us_ < due_us) return false;
  due_us = clock_us_ + kCheckLastsUs;
  return true;
}

DamageGuard::Verdict DamageGuard::CheckKey(const storage::ReadableState& view,
                                           std::uint64_t deadline_us, std::string_view key,
                                           Effort& effort) {
  const std::pair row(deadline_us, Fnv1a64(key));
  if (memory_.keys.contains(row)) return Verdict::kDeferred;
  const auto found = view.GetShared(key, /*with_value=*/false);
  if (!found) {
    memory_.keys.insert(row);
    return Defer(found.error(), effort);
  }
  const std::optional<storage::SharedRecord>& record = *found;
  ++effort.rows;
  effort.bytes += record ? record->stored.size() : 0;
  return Verdict::kReadable;
}

DamageGuard::Verdict DamageGuard::CheckLease(const storage::ReadableState& view, std::uint64_t id,
                                             Effort& effort) {
  const auto found = storage::lease_rows::Find(view, id);
  if (!found) return Defer(found.error(), effort);
  const storage::Lease lease = found->value_or(storage::Lease());
  if (!lease.owner.empty()) {
    const auto owned = view.GetRow(storage::lease_rows::Owner(lease.owner));
    if (!owned) return Defer(owned.error(), effort);
  }
  return CheckAttachedKeys(view, leases_, id, lease.next_key, effort);
}

// All keys are checked before the first is deleted, so that damage leaves no owner half removed.
// That may take several rounds. The last one reads again the keys that its own commands reach.
DamageGuard::Verdict DamageGuard::CheckAttachedKeys(const storage::ReadableState& view,
                                                    Owners& owners, std::uint64_t id,
                                                    std::string_view first, Effort& effort) {
  const auto read_from = [&](std::string_view key) {
    auto read = storage::ReadAttachedKeys(view, owners.row_name, id, key, owners.reach);
    effort.rows += 1 + read.rows;
    effort.bytes += read.bytes;
    return read;
  };
  const auto begun = owners.next_keys.find(id);
  const bool continues = begun != owners.next_keys.end() && begun->second > first;
  storage::AttachedKeysRead read = read_from(continues ? begun->second : first);
  if (read.next_key) {
    owners.next_keys[id] = *read.next_key;
    if (read.status) return Verdict::kUndecided;
  } else if (continues) {
    read = read_from(first);
  }
  return read.status ? Verdict::kReadable : Defer(read.status.error(), effort);
}

DamageGuard::Verdict DamageGuard::Defer(const storage::Error& error, Effort& effort) {
  ++effort.failures;
  Defer(error);
  return Verdict::kDeferred;
}

void DamageGuard::Defer(const storage::Error& error) {
  QUORATE_SITUATION("expiry-deferred");
  state_->NoteReadError(error);
  ++memory_.failures;
}

}  // namespace quorate::server
