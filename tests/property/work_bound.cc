#include "tests/property/work_bound.h"

#include <algorithm>
#include <set>

#include "client/proto/wire.pb.h"
#include "storage/state/commands/execute_value.h"
#include "storage/state/commands/leases/lease_rights.h"
#include "storage/state/commands/leases/leases.h"
#include "storage/state/commands/sessions/session_usage.h"
#include "storage/state/ranges/command_parts.h"
#include "storage/state/ranges/gap_skipping_state.h"
#include "storage/state/ranges/range_shape.h"

namespace quorate::property {
namespace {

// The most that a row takes besides the key and the value that it is about.
constexpr std::uint64_t kRowOverhead = 96;
// Likewise for a row that also has a user's name.
constexpr std::uint64_t kUserRowOverhead = kRowOverhead + 64;
// The rows on which a read of the past stops for each key, besides the key's own.
constexpr std::uint64_t kPassedVersions = 12;
// The most that sessions can cache of results that are long enough for a row of their own.
constexpr std::uint64_t kMaxResultRows = storage::kMaxTotalResponseBytes / 160;
// The shortest such user has a name and a role of one byte, each with a tag and a length.
constexpr std::uint64_t kMaxUsersWithRoles = wire::kMaxAccessBytes / 6;

// An upper bound for some records.
struct Records {
  std::uint64_t count = 0;
  std::uint64_t key_bytes = 0;
  std::uint64_t bytes = 0;  // of keys and values

  void Add(const Records& more, const Records& limit) {
    count = std::min(count + more.count, limit.count);
    key_bytes = std::min(key_bytes + more.key_bytes, limit.key_bytes);
    bytes = std::min(bytes + more.bytes, limit.bytes);
  }
};

// What the parts of a range transaction do. The visit limits bound the sums.
struct RangeParts {
  std::uint64_t count = 0;
  Records limit;  // on each of the sums
  std::uint64_t cursors = 0;
  Records visited;
  Records kept;      // values that a put writes again
  Records replaced;  // records that are copied into the history
  // Deleted values to which only the limit on keys applies.
  std::uint64_t exempt_values = 0;
  bool deletes_range = false;
  bool reads_past = false;
  bool scans_past = false;
};

// Follows the state machine's steps for one command, with the largest records that they can meet.
class WorkBound {
 public:
  explicit WorkBound(const CostFacts& facts) : facts_(facts), limits_(facts.limits) {}

  storage::Work Of(const wire::Command& command) {
    AddOperation(command);
    if (facts_.checks_lease_keys) ReadIndexed(Visit());
    if (command.has_session() || command.has_opening()) AddSession(command);
    if (command.has_idempotency()) AddIdempotencyKey(command);
    if (command.notice() != 0) WriteSmallRows(1);
    if (command.allowance() != 0 && command.has_close_session()) AddPaymentForClose();
    return work_;
  }

 private:
  Records One(std::string_view key) const {
    return {1, key.size(), key.size() + limits_.value_bytes};
  }
  // These two include the record at which the limit is noticed.
  Records Visit() const {
    const storage::WorkLimits& most = limits_.work;
    const std::uint64_t key_bytes =
        std::min(most.visited_bytes, most.visited_keys * limits_.key_bytes);
    return {most.visited_keys + 1, key_bytes + limits_.key_bytes,
            most.visited_bytes + limits_.key_bytes + limits_.value_bytes};
  }
  Records Step(std::uint64_t keys) const {
    const std::uint64_t record = limits_.key_bytes + limits_.value_bytes;
    return {keys + 1, (keys + 1) * limits_.key_bytes,
            std::min((keys + 1) * record, limits_.work.step_bytes + 2 * record)};
  }

  void Read(const Records& some) { work_.Read(some.count, some.bytes + some.count * kRowOverhead); }
  // The records, and the index rows that name them.
  void ReadIndexed(const Records& some) {
    work_.Read(some.count + 2, some.key_bytes + some.count * kRowOverhead);
    Read(some);
  }
  // For each record, `rows` rows that hold its key but not its value.
  void WriteNames(const Records& some, std::uint64_t rows) {
    work_.Write(rows * some.count, rows * (some.key_bytes + some.count * kRowOverhead));
  }
  void WriteSmallRows(std::uint64_t rows) { work_.Write(rows, rows * kUserRowOverhead); }
  void CopyToHistory(const Records& some) {
    Read(some);
    WriteNames(some, 2);
    work_.Write(0, some.bytes);
  }
  // A record has at most two index rows.
  void Delete(const Records& some, bool has_history) {
    WriteNames(some, 3);
    if (has_history) CopyToHistory(some);
  }
  // Reads a record, and replaces it and its index rows.
  void Rewrite(std::string_view key, std::uint64_t value_bytes) {
    Read(One(key));
    WriteNames(One(key), 4);
    work_.Write(1, key.size() + value_bytes);
  }
  void Replace(std::string_view key, std::uint64_t value_bytes) {
    Rewrite(key, value_bytes);
    if (facts_.history.Covers(key)) CopyToHistory(One(key));
  }
  // Each lookup may be followed by a cursor over the lease's keys.
  void FindLeases(std::uint64_t count) {
    work_.Read(3 * count, count * (kUserRowOverhead + limits_.key_bytes));
  }

  void AddOperation(const wire::Command& command);
  void AddSession(const wire::Command& command);
  void AddIdempotencyKey(const wire::Command& command);
  void AddPaymentForClose();
  template <typename Message>
  void AddSingle(const Message& message);
  void AddPut(const wire::Put& put);
  void AddTransaction(const wire::Transaction& transaction);
  void AddRangeTransaction(const wire::RangeTransaction& transaction);
  void AddRangePart(const storage::Part& part, RangeParts& parts);
  void AddVisit(const storage::Part& part, RangeParts& parts) const;
  void AddEndOfSessions(std::uint64_t keys, std::uint64_t result_rows);
  void AddEndOfLeases(std::uint64_t leases);
  void AddAccessChange(const wire::ChangeAccess& change);

  const CostFacts& facts_;
  const CostLimits& limits_;
  storage::Work work_;
  std::uint64_t result_bytes_ = 0;  // 0 if the result is too short for a row of its own
};

void WorkBound::AddPut(const wire::Put& put) {
  if (storage::ReadsOldRecord(put) || put.lease() != 0 || facts_.history.Covers(put.key())) {
    Replace(put.key(), put.value().size());
  } else {
    work_.Write(1, put.key().size() + put.value().size());
    if (put.attach()) WriteNames(One(put.key()), 1);
  }
  if (put.lease() != 0) FindLeases(1);
  if (put.return_previous()) result_bytes_ += limits_.value_bytes;
}

// `message` is a command or an operation of a transaction.
template <typename Message>
void WorkBound::AddSingle(const Message& message) {
  if (message.has_put()) {
    AddPut(message.put());
  } else if (message.has_delete_()) {
    const std::string& key = message.delete_().key();
    Read(One(key));
    Delete(One(key), facts_.history.Covers(key));
    if (message.delete_().return_previous()) result_bytes_ += limits_.value_bytes;
  } else if (message.has_increment()) {
    Replace(message.increment().key(), kRowOverhead);
  } else if (message.has_append()) {
    Replace(message.append().key(), std::min(limits_.value_bytes, wire::kMaxValueBytes));
  } else if (message.has_touch()) {
    Rewrite(message.touch().key(), limits_.value_bytes);
  }
}

void WorkBound::AddTransaction(const wire::Transaction& transaction) {
  for (const wire::Compare& compare : transaction.compare()) Read(One(compare.key()));
  storage::Work most;
  for (const auto* branch : {&transaction.then(), &transaction.otherwise()}) {
    WorkBound bound(facts_);
    for (const wire::Operation& operation : *branch) {
      bound.AddSingle(operation);
      if (operation.has_get()) bound.Read(One(operation.get()));
      bound.result_bytes_ += kRowOverhead + (operation.has_get() ? limits_.value_bytes : 0);
    }
    const storage::Work& work = bound.work_;
    most = {std::max(most.rows_read, work.rows_read), std::max(most.bytes_read, work.bytes_read),
            std::max(most.rows_written, work.rows_written),
            std::max(most.bytes_written, work.bytes_written)};
    result_bytes_ = std::max(result_bytes_, bound.result_bytes_);
  }
  work_.Read(most.rows_read, most.bytes_read);
  work_.Write(most.rows_written, most.bytes_written);
}

void WorkBound::AddVisit(const storage::Part& part, RangeParts& parts) const {
  const bool past = part.as_of.has_value();
  ++parts.count;
  parts.visited.Add(part.last ? Visit() : One(part.key), parts.limit);
  if (part.last || past) ++parts.cursors;
  parts.reads_past = parts.reads_past || past;
  parts.scans_past = parts.scans_past || (past && part.last);
}

void WorkBound::AddRangePart(const storage::Part& part, RangeParts& parts) {
  if (part.range_put != nullptr) {
    const wire::RangePut& put = *part.range_put;
    const Records record = One(put.key());
    ++parts.count;
    if (!part.blind || facts_.history.Covers(put.key())) parts.visited.Add(record, parts.limit);
    const wire::RangePut::Update update = put.update();
    if (put.keep_value() || update == wire::RangePut::APPEND || update == wire::RangePut::TOUCH) {
      parts.kept.Add(record, parts.limit);
    }
    // A later delete may visit both the stored record and the staged one.
    if (storage::IsUpdate(put)) parts.visited.Add(record, parts.limit);
    if (facts_.history.Covers(put.key())) parts.replaced.Add(record, parts.limit);
    if (put.lease() != 0) FindLeases(1);
    WriteNames(record, storage::IsUpdate(put) || put.keep_expiry() || put.attach() ? 5 : 4);
    work_.Write(0, put.value().size());
  } else if (part.verb == storage::Part::kDelete) {
    AddVisit(part, parts);
    parts.deletes_range = parts.deletes_range || part.last;
    if (facts_.has_large_deletes && !part.returns_values) {
      parts.exempt_values += part.last ? parts.limit.count : 1;
    }
    if (facts_.history.Covers(part.key)) parts.replaced.Add(One(part.key), parts.limit);
    WriteNames(One(part.key), 3);
  } else {
    AddVisit(part, parts);
    // A read may also visit a staged write, or an earlier version.
    if (part.verb == storage::Part::kRead) parts.visited.Add(One(part.key), parts.limit);
  }
}

// Counts the parts of both branches.
void WorkBound::AddRangeTransaction(const wire::RangeTransaction& transaction) {
  RangeParts parts;
  parts.limit = Visit();
  if (storage::NamesFewKeys(transaction)) {
    parts.limit.key_bytes =
        std::max(parts.limit.key_bytes, wire::kMaxTransactionParts * limits_.key_bytes);
    parts.limit.bytes = std::max(
        parts.limit.bytes, wire::kMaxTransactionParts * (limits_.key_bytes + limits_.value_bytes));
  }
  storage::ForEachPart(transaction, [&](const storage::Part& part) { AddRangePart(part, parts); });
  Read(parts.visited);
  work_.Read(2 * parts.cursors, 0);
  // A read of the past reads the current record twice, and then the earlier one.
  for (int again = 0; parts.reads_past && again < 2; ++again) Read(parts.visited);
  if (parts.scans_past) {
    work_.Read(kPassedVersions * (parts.visited.count + parts.cursors),
               kPassedVersions * (limits_.key_bytes + limits_.value_bytes));
  }
  // A cursor that skips known gaps is reopened after each of them.
  if (parts.cursors > storage::GapSkippingState::kPlainCursors) work_.rows_read *= 2;
  work_.Write(0, parts.kept.bytes);
  CopyToHistory(parts.replaced);
  if (parts.deletes_range) Delete(Visit(), facts_.history.enabled);
  const std::uint64_t exempt_bytes =
      std::min(parts.exempt_values, parts.limit.count) * limits_.value_bytes;
  work_.Read(0, exempt_bytes);
  if (facts_.history.enabled) work_.Write(0, exempt_bytes);
  // A nested transaction is not among the parts, and its result is at most three times its size.
  result_bytes_ = parts.visited.bytes + (parts.visited.count + parts.count) * kRowOverhead +
                  3 * transaction.ByteSizeLong();
}

void WorkBound::AddEndOfSessions(std::uint64_t keys, std::uint64_t result_rows) {
  const Records step = Step(std::min<std::uint64_t>(keys, limits_.work.step_keys));
  ReadIndexed(step);
  work_.Read(step.count, 0);  // a cursor for each session
  Delete(step, facts_.history.enabled);
  WriteSmallRows(result_rows + 3);
}

// The limits apply to a lease's keys and to its stale rows separately.
void WorkBound::AddEndOfLeases(std::uint64_t leases) {
  FindLeases(2 * leases + 1);
  WriteSmallRows(4 * leases + 1);
  work_.Write(0, limits_.key_bytes);
  ReadIndexed(Visit());
  Delete(Visit(), facts_.history.enabled);
  ReadIndexed(Visit());
  WriteNames(Visit(), 1);
}

void WorkBound::AddAccessChange(const wire::ChangeAccess& change) {
  const int names = change.users_size() + change.roles_size() + change.removed_users_size() +
                    change.removed_roles_size();
  work_.Read(0, wire::kMaxAccessBytes);  // the policy is copied
  WriteSmallRows(static_cast<std::uint64_t>(names) + 1);
  work_.Write(0, change.ByteSizeLong());
  if (change.removed_users_size() > 0) WriteSmallRows(kMaxResultRows);
  if (change.roles_size() + change.removed_roles_size() > 0) {  // every user may lose the name
    WriteSmallRows(kMaxUsersWithRoles);
    work_.Write(0, wire::kMaxAccessBytes);
  }
  result_bytes_ += kUserRowOverhead;  // the name of a missing role
}

void WorkBound::AddOperation(const wire::Command& command) {
  const std::uint64_t step_keys = limits_.work.step_keys;
  switch (command.operation_case()) {
    case wire::Command::kPut:
    case wire::Command::kDelete:
    case wire::Command::kIncrement:
    case wire::Command::kAppend:
    case wire::Command::kTouch:
      return AddSingle(command);
    case wire::Command::kCompareAndSet:
      if (command.compare_and_set().lease() != 0) FindLeases(1);
      return Replace(command.compare_and_set().key(), command.compare_and_set().value().size());
    case wire::Command::kTransaction:
      return AddTransaction(command.transaction());
    case wire::Command::kRangeTransaction:
      return AddRangeTransaction(command.range_transaction());
    case wire::Command::kDeleteRange: {
      const Records step =
          Step(std::min(command.delete_range().max_keys(), wire::kMaxDeleteRangeKeys));
      result_bytes_ = limits_.key_bytes;
      Read(step);
      return Delete(step, facts_.history.enabled);
    }
    case wire::Command::kExpire:
      ReadIndexed(Step(step_keys));
      return Delete(Step(step_keys), facts_.history.enabled);
    case wire::Command::kOpenSession:
      return WriteSmallRows(1);
    case wire::Command::kKeepSession:
      WriteSmallRows(static_cast<std::uint64_t>(command.keep_session().received_size()));
      // The session's row, with all its short responses, is written at the end of the batch.
      return work_.Write(1, limits_.session_responses * kRowOverhead);
    case wire::Command::kCloseSession:
      return AddEndOfSessions(facts_.session.attached_keys, limits_.session_responses);
    case wire::Command::kEndSessions:
      return AddEndOfSessions(step_keys, limits_.session_responses);
    case wire::Command::kRevokeSessions:
      return AddEndOfSessions(step_keys, kMaxResultRows);
    case wire::Command::kGrantLease:
      FindLeases(2 + storage::kMaxLeaseIdProbes);
      return WriteSmallRows(4);
    case wire::Command::kKeepLease:
      FindLeases(1);
      return WriteSmallRows(3);
    case wire::Command::kRevokeLease:
      ReadIndexed(Visit());  // the permission check
      return AddEndOfLeases(1);
    case wire::Command::kExpireLeases:
      return AddEndOfLeases(
          std::max(step_keys, static_cast<std::uint64_t>(command.expire_leases().id_size())));
    case wire::Command::kChangeAccess:
      return AddAccessChange(command.change_access());
    case wire::Command::kMaintainHistory: {
      // It removes marks, and two rows for each change.
      const std::uint64_t rows = wire::kMaxTrimmedChanges + 2;
      const Records changes{rows, rows * limits_.key_bytes, rows * limits_.key_bytes};
      ReadIndexed(changes);
      return WriteNames(changes, 3);
    }
    case wire::Command::kChangeHistory:
    case wire::Command::kCompactHistory:
      return work_.Write(1, limits_.key_bytes + kUserRowOverhead);
    case wire::Command::kUpdateBackups:
      work_.Read(1, kUserRowOverhead);
      return WriteSmallRows(1);
    case wire::Command::kChangeGlobal:
      result_bytes_ = wire::kMaxGlobalPrefixes * (limits_.key_bytes + kRowOverhead);
      return work_.Write(1, result_bytes_);
    case wire::Command::kUpdateNotices:
      WriteSmallRows(1 + static_cast<std::uint64_t>(command.update_notices().close_size()));
      return work_.Write(0, command.update_notices().ByteSizeLong());
    case wire::Command::kVerify:  // the hash is computed in the background
    case wire::Command::OPERATION_NOT_SET:
      return;
  }
}

// It looks for a stored result under two names, and reads and writes two counts. The result of a
// repeat, which a session may store again, can be that of any command.
void WorkBound::AddIdempotencyKey(const wire::Command& command) {
  const std::uint64_t name = command.user().size() + command.idempotency().key().size();
  const std::uint64_t rows = 4 * (name + kUserRowOverhead);
  const std::uint64_t result = wire::kMaxRangeResultBytes;
  work_.Read(4, rows + 2 * result);
  work_.Write(5, rows + result);
}

void WorkBound::AddSession(const wire::Command& command) {
  const std::uint64_t longest_result =
      std::min<std::uint64_t>(wire::kMaxRangeResultBytes, 2 * limits_.work.visited_bytes) +
      kRowOverhead;
  const std::string& guard_key = command.session().guard_key();
  if (!guard_key.empty()) Read(One(guard_key));
  if (result_bytes_ != 0) work_.Write(1, std::min(result_bytes_, longest_result) + kRowOverhead);
  const std::uint64_t removed =
      std::min<std::uint64_t>(facts_.session.acknowledged, limits_.session_responses);
  work_.Write(removed, removed * kRowOverhead);
  // The stored result is copied several times on its way to the client.
  if (facts_.session.may_be_retry) work_.Read(1, 4 * longest_result);
  if (!command.has_opening()) return;
  work_.Read(1, 0);
  WriteSmallRows(2);
}

// A close with an allowance reads the attached keys in advance, to pay for them.
void WorkBound::AddPaymentForClose() {
  Records keys =
      Step(std::min<std::uint64_t>(facts_.session.attached_keys, limits_.work.step_keys));
  keys.bytes = keys.key_bytes + keys.count * limits_.value_bytes;
  ReadIndexed(keys);
}

std::set<std::uint64_t> LeasesUsedBy(const wire::Command& command) {
  std::set<std::uint64_t> ids;
  const auto add = [&ids](std::uint64_t id) {
    if (id != 0) ids.insert(id);
  };
  add(command.keep_lease().id());
  add(command.put().lease());
  add(command.compare_and_set().lease());
  for (const auto* branch : {&command.transaction().then(), &command.transaction().otherwise()}) {
    for (const wire::Operation& operation : *branch) add(operation.put().lease());
  }
  storage::ForEachPart(command.range_transaction(),
                       [&](const storage::Part& part) { add(part.lease); });
  return ids;
}

}  // namespace

storage::Work WorstCaseWork(const wire::Command& command, const CostFacts& facts) {
  return WorkBound(facts).Of(command);
}

// A lease that does not exist yet may be granted before the command runs, but with few keys.
bool MayCheckLeaseKeys(const wire::Command& command, const storage::AccessPolicy& access,
                       const RowReader& get_row) {
  constexpr std::size_t kMaxLookups = 16;
  const std::set<std::uint64_t> ids = LeasesUsedBy(command);
  if (ids.empty()) return false;
  storage::LeaseRights rights(&access, command.user(), storage::Features(raft::kFeatureVersion));
  if (!rights.restricted()) return false;
  return ids.size() > kMaxLookups || std::ranges::any_of(ids, [&](std::uint64_t id) {
           const storage::Result<std::optional<std::string>> row =
               get_row(storage::lease_rows::Head(id));
           if (!row) return true;
           const std::optional<std::string>& stored = *row;
           if (!stored) return false;
           const storage::Result<storage::Lease> lease = storage::lease_rows::Decode(id, *stored);
           if (!lease) return true;
           const storage::LeaseUse use = rights.UseOf(lease->owner);
           return use != storage::LeaseUse::kAlways && use != storage::LeaseUse::kNever;
         });
}

}  // namespace quorate::property
