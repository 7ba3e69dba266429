// The replicated state machine: keys and values at exactly one position of the log. Reading order:
//
//   state_machine.h   this file: the interface that the replica uses
//   failed_comparison.h  what a command reports about its first false comparison
//   record.h          a key's value and metadata; stored_record.h encodes them
//   readable_state.h  the interface through which commands and views read
//   live_rows.h       what a backup holds
//   skip_limit.h      counts and limits the deleted rows that a read steps over
//   key_space.h       the interface through which commands write
//   work.h            the work of a command and its limits; counting_state.h counts it
//   allowance/        defers a command that needs more work than the leader reserved (allowance.h)
//   history/          past versions of the keys under one prefix (history.h)
//   ranges/           the parts of range transactions that change no state (range_shape.h)
//   global/           the global prefixes, and the notices of their writes (written_keys.h)
//   commands/         command execution, sessions, leases, TTL expiry and access control (execute.h)
//   watch/            the recent changes, for watches (change_log.h)
//   db/               the implementation on RocksDB: applying, flushing, compacting (database.h)
//   values/           long values, which RocksDB stores apart from their keys (value_reference.h)
//   memory/           the memtable and the record cache (memtable.h)
//   env/              write throttling, and RocksDB's file systems and plug-ins (apply_throttle.h)
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "raft/configuration.h"
#include "raft/entry.h"
#include "raft/snapshot.h"
#include "storage/state/backup_record.h"
#include "storage/state/engine_stats.h"
#include "storage/state/failed_comparison.h"
#include "storage/state/history_status.h"
#include "storage/state/live_rows.h"
#include "storage/state/readable_state.h"
#include "storage/state/record.h"
#include "storage/state/work.h"

namespace quorate::storage {

class ChangeLog;
class NoticeBoard;
struct AccessPolicy;
struct StateDigests;

// What one command did; only kDone has changed anything. Every node decides alike. Kept with the
// answers of sessions: never renumber.
enum class Outcome : std::uint8_t {
  kDone = 0,
  kNotFound = 1,       // delete of an absent key: nothing to delete
  kCompareFailed = 2,  // have: the key's mod_index as it stands, 0 if absent
  kRejected = 3,    // not a command that this version understands, or one that contradicts itself
  kNotANumber = 4,  // increment
  kOutOfRange = 5,  // increment: the sum does not fit
  kValueTooLarge = 6,     // append: have bytes it would have
  kResultTooLarge = 7,    // transaction: have bytes of its answer, or 0 for max_deleted_bytes
  kSessionExpired = 8,    // or closed, or never opened
  kSessionSeqGone = 9,    // have: what the client wanted no answer below
  kOutOfOrder = 10,       // have: the last executed seq
  kTooManyPending = 11,   // answers of one session, or of all: have, in answers or bytes
  kTooManySessions = 12,  // have: open ones
  kDenied = 13,           // to the user in whose name it was asked for
  kTooManyUsers = 14,     // or roles: have bytes there would be
  kNoAdministrator = 15,  // would be left
  kUserSessionLimit = 16,  // have: the sessions that this user holds
  kLockLost = 17,          // the guard key is absent, or not attached to the session
  kLeaseNotFound = 18,     // have: its id
  kLeaseExists = 19,       // have: its id
  kTooManyLeases = 20,     // have: the leases of the cluster or of this user, whichever is full
  kKeyNotFound = 21,       // a put keeps the value or the lease of an absent key
  kTooMuchVisited = 22,    // more than wire::kMaxVisitedKeys or wire::kMaxVisitedBytes
  kCompacted = 23,         // have: the floor
  kFutureIndex = 24,       // have: the highest index that the command could have named
  kNoHistory = 25,         // history is off, or does not cover the range
  kOtherPrefix = 26,       // history is already on for another prefix
  // Never stored or sent to a client. have: 1 if the command exceeded its own allowance.
  kDeferred = 27,
  kIdempotencyKeyReused = 28,  // by a different write
  kTooManyResults = 29,        // of idempotency keys. have: the bytes that this user holds
  kTooManyPrefixes = 30,       // global ones
  kUnannounced = 31,           // it may write a global key without a notice. Never stored
  kResultLimit = 32,           // wire::Command::max_result_bytes. have: the size of the result
  kMissingRole = 33,           // a user names it. The result's value is its name
};
inline constexpr Outcome kLastOutcome = Outcome::kMissingRole;  // that a session can store

// Decides what transactions do, and every node must decide alike: fixed for ever.
inline constexpr std::size_t kMaxTransactionResultBytes = 1 << 20;

struct Applied {
  raft::Index index = 0;
  raft::Term term = 0;
  Outcome outcome = Outcome::kDone;
  bool found = false;       // the key existed before; a plain put does not look, and says so of any
  bool repeated = false;    // executed before, with this answer: a write of a session
  std::optional<bool> existed{};  // as in wire::ReplyHeader. Unlike `found`, it is not stored
  std::uint64_t have = 0;   // a number, as the outcome says
  raft::Position executed;  // of the entry that was executed: of this one, unless it is repeated
  std::string result;       // an encoded wire::WriteResult; empty: nothing to say
  FailedComparisonPtr failed_comparison{};  // only with kDone and kCompareFailed; not stored
  // What the command read and wrote, whatever its outcome. For scheduling and quotas: not stored.
  Work work{};
  // The parts of its reads that have a lower price or none (commands/visit_pricer.h).
  std::uint64_t visited_rows = 0;
  std::uint64_t unused_bytes = 0;
  // Measured for commands that read ranges or the disk. These differ between nodes, so they may
  // steer admission but never a result.
  std::uint64_t skipped_rows = 0;  // deleted ones
  std::uint64_t cpu_us = 0;
  std::uint64_t elapsed_us = 0;  // includes waiting for a CPU or the disk
  // Of its allowance and its chain's balance, and the part of that for values that it stored again.
  std::uint32_t spent = 0;
  std::uint32_t rewritten = 0;
};

// The stored results of all idempotency keys.
struct IdempotencyTotal {
  std::uint64_t bytes = 0;
  raft::Index oldest_index = 0;
  std::uint64_t oldest_deadline_us = 0;
};

// Of a state machine's sessions, and of what else ends by the cluster clock.
struct SessionStats {
  std::uint64_t open = 0;
  std::uint64_t ending = 0;        // ended, and their keys are not all gone yet
  std::uint64_t clock_us = 0;      // the cluster clock: the largest stamp applied
  bool deadlines = false;          // there are keys with a time to live, or may be
  std::uint64_t expired_keys = 0;  // since it was opened
  std::uint64_t late_us = 0;  // of those that went last: how long after the first one's deadline
  std::uint64_t leases = 0;         // that have not ended
  std::uint64_t ending_leases = 0;  // ended, and their keys are not all gone yet
  std::uint64_t expired_leases = 0;  // since it was opened
  std::uint64_t memory_bytes = 0;   // of the sessions and their cached responses
  bool history_pending = false;     // History::pending()
  bool history_backlog = false;     // History::backlog()
  std::uint64_t response_bytes = 0;  // the cached responses of all sessions
  IdempotencyTotal idempotency{};
};

struct ResponseBytes {
  std::uint64_t stored = 0;     // a part of SessionStats::response_bytes
  std::uint64_t in_memory = 0;  // a part of SessionStats::memory_bytes
};

// The cached responses of one user or session.
struct HeldResponses {
  ResponseBytes own{};
  std::uint64_t largest_stored = 0;  // by any holder of the same kind, or 0 if all are small
};

// What has come to its end, for the leader to say so in the log.
struct Due {
  std::vector<std::uint64_t> sessions;  // to name in an EndSessions command
  bool keys = false;                    // there is something to do for an Expire command
  bool leases = false;                  // likewise for an ExpireLeases command
  std::size_t history_steps = 0;        // the number of MaintainHistory commands to propose
  // Lower bounds on the deadlines of all keys and of all leases.
  std::uint64_t keys_from_us = 0;
  std::uint64_t leases_from_us = 0;
};

// The storage engine's background work, for slowing writers down before it falls behind.
struct EngineLoad {
  double write_pressure = 0;  // 0: compactions keep up; 1: flushes are about to block
};

// The bytes that the state machine holds in memory now. SessionStats has those of sessions.
struct MemoryUse {
  std::uint64_t record_cache = 0;
  std::uint64_t block_cache = 0;
  std::uint64_t memtables = 0;  // including flushed ones that are kept for views or for reuse
  std::uint64_t recent_changes = 0;
};

// A value and the position whose state it is: exactly that one, never a mixture.
struct ReadOutcome {
  std::optional<Record> record;
  raft::Position at;
};

// The state at one position, held still while it lives, even beyond the state machine's own life (a
// snapshot may replace that while a scan goes on). Any thread.
class StateView : public ReadableState {
 public:
  virtual raft::Position at() const = 0;

  struct Item {
    std::string key;
    Record record;
  };
  struct Page {
    std::vector<Item> items;
    std::uint64_t count = 0;  // keys covered: items.size(), unless values were not asked for
    std::optional<std::string> next;  // where to go on; nothing: the end
  };
  // Copies what ForEach() visits, until `max_items` or about `max_bytes`. With `count_only`, items
  // stay empty.
  Result<Page> Scan(std::string_view first, std::string_view last, std::size_t max_items,
                    std::size_t max_bytes, bool count_only) const {
    Page page;
    std::size_t bytes = 0;
    const auto copy = [&](std::string_view key, const RecordHead& head, std::string_view value) {
      if (page.count >= max_items || (page.count > 0 && bytes >= max_bytes)) {
        page.next = key;
        return false;
      }
      ++page.count;
      bytes += key.size() + value.size();
      if (!count_only) page.items.push_back({std::string(key), {head, std::string(value)}});
      return true;
    };
    QUORATE_RETURN_IF_ERROR(ForEach(first, last, copy));
    return page;
  }
};

// Applying belongs to one thread at a time (the applier); everything else to any, beside it.
class StateMachine {
 public:
  virtual ~StateMachine() = default;

  // Applies consecutive entries, atomically with the new position: all, or as many as fill a batch;
  // one result each. The first is at applied().index + 1, or at the beginning of a history, which a
  // restored cluster puts further on. kNoSpace: none, try again later. An error always concerns the
  // first entry. After kCorrupt, nothing more can be applied, but the state stays readable.
  virtual Result<std::vector<Applied>> Apply(std::span<const raft::Entry> entries) = 0;
  // The same for a thread that must not wait: as many of them as need no disk and about a
  // millisecond, perhaps none.
  virtual std::vector<Applied> ApplyAtOnce(std::span<const raft::Entry> /*entries*/) { return {}; }

  // What reads see now; and what a crash would fall back to at worst.
  virtual raft::Position applied() const = 0;
  virtual raft::Position flushed() const = 0;

  enum class Cost { kMemoryOnly, kMayReadDisk };
  // With kMemoryOnly: nothing if the answer needs the disk; ask again on a thread that may
  // wait.
  virtual Result<std::optional<ReadOutcome>> Get(std::string_view key, Cost cost) const = 0;
  // For a key whose current record is absent or newer than `index`: returns its record as of
  // `index`, or nullopt if that needs the disk or much work. The answer is valid only if history()
  // covers the key and the index when it is called afterwards.
  virtual std::optional<ReadOutcome> TryGetReplaced(std::string_view /*key*/,
                                                    raft::Index /*index*/) const {
    return std::nullopt;
  }
  // A hint that Get() will soon be called for these keys. Never waits for the disk. Any thread.
  virtual void Prefetch(std::span<const std::string_view> /*keys*/) const {}
  virtual std::unique_ptr<StateView> View() const = 0;
  // A view for reading everything once. It bypasses the block cache and never expires, so the
  // caller must limit the number of such views.
  virtual std::unique_ptr<StateView> BulkView() const { return View(); }

  // Sessions and the cluster clock, as of applied().
  virtual SessionStats sessions() const = 0;
  // The IDs of the sessions from `first` on, sorted, including those that are ending. Any thread.
  virtual std::vector<std::uint64_t> SessionIds(std::uint64_t /*first*/) const { return {}; }
  // The holder is `user`, or `session` if `user` is empty. Any thread.
  virtual HeldResponses ResponsesHeldBy(std::string_view /*user*/,
                                        std::uint64_t /*session*/) const {
    return {};
  }
  // Whose time is up at `clock_us`; also sessions that have ended and still have keys. At most
  // `max_sessions` of them. Belongs to the applier, as Apply() does.
  virtual Due DueAt(std::uint64_t clock_us, std::size_t max_sessions) = 0;

  // The settings and the size of the history, as of applied() or a little later. Any thread.
  virtual HistoryStatus history() const { return {}; }
  // The last floor that a client set, by a compaction or by switching history on or off. It is 0 if
  // this object has applied no such command. As recent as history(). Any thread.
  virtual raft::Index requested_floor() const { return 0; }
  // As of applied() or a little later. Any thread.
  virtual BackupRecord backups() const { return {}; }

  // Who may do what, as of applied() or a little later; null: everybody everything. Any thread.
  virtual std::shared_ptr<const AccessPolicy> access() const { return nullptr; }

  // Null if this state machine has no global prefixes. Any thread.
  virtual const NoticeBoard* notices() const { return nullptr; }

  // What has been applied lately, up to applied() and perhaps beyond. Any thread.
  virtual const ChangeLog& changes() const = 0;

  // The results of recent Verify commands (state_digest.h); null: this state machine does not hash
  // its state. Any thread.
  virtual std::shared_ptr<const StateDigests> digests() const { return nullptr; }
  // Describes the first corruption that was found, or is empty. An unreadable sector counts too.
  // Any thread.
  virtual std::string corruption() const { return {}; }
  // Returns whether that finding recurs, and forgets it otherwise. It may read the whole database.
  // Any thread.
  virtual bool ConfirmCorruption() const { return true; }
  // Makes an error with the code kCorrupt such a finding, and ignores others. Any thread.
  virtual void NoteReadError(const Error& /*error*/) const {}

  // Cheap enough for every pass of the event loop. Any thread.
  virtual EngineLoad load() const { return {}; }
  // Any thread.
  virtual MemoryUse memory() const { return {}; }
  // Takes no lock. Any thread.
  virtual EngineStats stats() const { return {}; }
  // Asks for the disk space of deleted and overwritten keys to be freed soon. Does not wait.
  virtual void ReclaimSpace() {}
  // Asks for all garbage to be measured, and removed where there is much. Does not wait, and never
  // changes the state. Any thread.
  virtual void Defragment() const {}

  // Makes everything applied durable. kNoSpace: try again later.
  virtual Status Flush() = 0;

  // The last configuration applied; nothing if none has been.
  virtual std::optional<raft::Configuration> configuration() const = 0;
  // About what a snapshot would take, in bytes.
  virtual std::uint64_t disk_bytes() const = 0;
  // Writes a copy of the state into `directory`, which must not exist, as of some position at or
  // after applied(); says which one, and the last configuration applied there (an empty one if none
  // has been). Whole and durable on return, but for the directory's own name, and checked: damage
  // is kCorrupt. kNoSpace: try again later. After a failure a part of it may be there, also at
  // `directory`.tmp. Cheap to write: files that do not change are linked. One at a time.
  virtual Result<raft::SnapshotMark> Checkpoint(const std::string& directory) = 0;
  // The rows of a checkpoint, or null if this state machine offers none. The result opens nothing
  // before its first read, and may outlive this object. Any thread.
  virtual std::unique_ptr<LiveRows> RowsOfCheckpoint(const std::string& /*directory*/) const {
    return nullptr;
  }
  // True while a memtable is being written to the disk. Any thread.
  virtual bool flushing() const { return false; }
};

// Opens, or makes, the state machine in a directory: RocksDB in the server, a model in the
// simulator.
using OpenStateMachine =
    std::function<Result<std::unique_ptr<StateMachine>>(const std::string& directory)>;

}  // namespace quorate::storage
