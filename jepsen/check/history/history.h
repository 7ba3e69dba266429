// A recorded history in memory, whatever its format was (jepsen/FORMAT.md describes our own).
//
// Reading order of this folder:
//   history.h       operations and faults
//   value_table.h   interned keys and values
//   caveat.h        evidence that was skipped or reinterpreted
//   empty_values.h  whether a history tells an empty value from an absent key
//   versions.h      the transactions and key versions of the model `ranges`
//   sentence.h      descriptions of operations for people
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/check/history/caveat.h"
#include "jepsen/check/history/value_table.h"

namespace quorate::check {

// Microseconds since the test began; in formats without times, the position in the file.
using Time = std::int64_t;
inline constexpr Time kNever = std::numeric_limits<Time>::max();

// Of fields that may be missing.
inline constexpr std::uint64_t kAbsent = std::numeric_limits<std::uint64_t>::max();

enum class Function : std::uint8_t {
  kRead,
  kWrite,
  kCas,
  kDelete,
  kAppend,
  kAdd,
  kTransfer,
  kAcquire,
  kRelease,
  kUse,
  kTransaction,  // in the models multi-register and ranges
  kEnqueue,
  kDequeue,
  kWatch,
  kFollow,  // the progress of a long-lived watcher
  kCampaign,
  kResign,
  kObserve,
};

enum class Outcome : std::uint8_t { kOk, kFail, kInfo };
enum class Level : std::uint8_t { kStrong, kBounded, kSession, kEventual };
enum class OnUnmet : std::uint8_t { kWait, kRefuse, kServe };
enum class Basis : std::uint8_t { kMissing, kNone, kReadIndex, kLease, kAnchor, kCommit };

enum class Model : std::uint8_t {
  kUnknown,
  kRegister,
  kAppend,
  kCounter,
  kSet,
  kBank,
  kLock,
  kKv,             // porcupine's: get, put, append; an absent key is ""
  kMultiRegister,  // knossos': transactions over registers
  kQueue,          // in any order
  kFifoQueue,
  kExpiry,  // registers that are written once, and go by themselves
  kWatch,   // registers, and those who are told what changes
  kElection,
  kRanges,  // transactions that read and write keys and ranges of keys
};

std::string_view Name(Function function);
std::string_view Name(Level level);
std::string_view Name(Model model);
// kUnknown if there is none of that name. Accepts Jepsen's names too (cas-register, multi-register,
// mutex).
Model ModelNamed(std::string_view name);
// For messages: "register, append, ...".
std::string ModelNames();

struct Certificate {
  bool present = false;
  bool via_leader = false;
  bool keys_current = false;
  Basis basis = Basis::kMissing;
  std::uint32_t node = 0;         // 0: absent
  Value incarnation = kNil;       // kNil: absent
  std::uint64_t term = 0;         // 0: absent
  std::uint64_t index = kAbsent;  // applied, of a read; of a write its own
  std::uint64_t entry_term = 0;   // 0: absent
  std::uint64_t age_us = kAbsent;
  std::uint64_t lag = 0;
  std::uint64_t waited_us = 0;
};

// Of a `fail` or `info`.
struct Failure {
  Value code = kNil;
  Value kind = kNil;  // "class" in the file
  std::uint64_t have = kAbsent;
  std::uint64_t want = kAbsent;
  std::uint64_t age_us = kAbsent;
};

enum class Port : std::uint8_t { kNative, kHttp, kEtcd, kEtcdJson };

struct Operation {
  std::uint64_t number = 0;  // as in the file
  std::int64_t client = 0;
  Time invoked = 0;
  Time returned = kNever;  // kNever: no answer, it may take effect at any time later or never
  Time gave_up = kNever;   // of an unknown outcome: when the client stopped waiting, if recorded
  Function function = Function::kRead;
  Outcome outcome = Outcome::kInfo;
  Level level = Level::kStrong;
  OnUnmet on_unmet = OnUnmet::kWait;
  bool local = false;         // the level is strong-local
  bool impatient = false;     // the client chose to give up early, so an error is no outage
  bool races = false;      // a read of one request, which asks a second node if the first is slow
  Port port = Port::kNative;  // of `node`
  bool stays = false;         // a watcher that waits at `node` even if that is silent
  bool has_result = false;
  // A cas that answered that it compared unequal: it took place, and changed nothing.
  bool compared_unequal = false;
  bool drains = false;        // a dequeue that is part of a :drain
  std::uint32_t node = 0;     // 0: any
  std::uint32_t failure = 0;  // in History::failures; 0: none
  Value key = kNil;
  Value value = kNil;   // what was asked
  Value result = kNil;  // what it answered
  std::uint64_t revision = kAbsent;
  std::uint64_t max_age_us = kAbsent;
  std::uint64_t max_lag = 0;
  std::uint64_t min_index = 0;
  std::uint64_t session = 0;  // 0: none
  std::uint64_t seq = 0;
  std::uint64_t ttl_us = kAbsent;       // of a write: the key goes after so long
  std::uint64_t if_revision = kAbsent;  // of a transfer: the source account's, else it did nothing
  std::uint64_t snapshot = 0;           // of a transaction: the index that it read
  std::uint32_t sessions = 1;           // of an acquisition: how many it tried to open
  Time queued = kNever;                 // of an acquisition: it had its place in the queue by then
  Time deadline = kNever;  // of an acquisition that respects the queue: it waits until then
  Certificate certificate;

  bool ok() const { return outcome == Outcome::kOk; }
  bool is_read() const { return function == Function::kRead; }
  // A strong-local read that its node answered alone.
  bool is_local_read() const { return local && certificate.keys_current; }
  bool acquires() const {
    return function == Function::kAcquire || function == Function::kCampaign;
  }
  bool releases() const { return function == Function::kRelease || function == Function::kResign; }
  bool is_page() const { return function == Function::kWatch || function == Function::kFollow; }
  bool only_observes() const { return is_read() || compared_unequal; }
};

// Locks and elections have one holder at a time, with a fencing token.
inline bool HasHolders(Model model) {
  return model == Model::kLock || model == Model::kElection;
}

// What a register's write makes of it.
Value Made(const ValueTable& values, const Operation& operation);
// What a counter's add of that value adds: 1 if it names none, 0 if it is no number.
std::int64_t Added(const ValueTable& values, Value value);
// Whether a step of a transaction, such as [:r x 1], reads.
bool IsReadStep(const ValueTable& values, Value step);
// In a history of events, moves the event at each position p to `positions[p]`.
void MoveEvents(std::vector<Operation>& operations, const std::vector<Time>& positions);

struct Fault {
  std::string name;
  std::uint64_t id = 0;
  Time at = 0;
  Time until = kNever;
  std::vector<std::uint32_t> nodes;
  std::string detail;
  Time since = 0;  // when it was in place, if that took a moment
  // It cuts off the watchers whose client number modulo `sites` is `site`: by default, all.
  std::uint32_t site = 0;
  std::uint32_t sites = 1;
};

// The status that a node reported.
struct Sample {
  Time at = 0;
  std::uint32_t node = 0;
  std::uint32_t leader = 0;  // 0: it knew none
  std::uint64_t applied = 0;
};

enum class Format : std::uint8_t { kQuorate, kEvents };

struct History {
  History() : failures(1) {}

  std::string file;
  Format format = Format::kQuorate;
  Model model = Model::kUnknown;
  bool external = false;              // the faults are unknown, so only safety can be judged
  bool is_from_harness = false;       // which ends the history of a complete test with "end"
  bool other_database = false;        // the tested database is not Quorate
  std::uint32_t nodes = 0;            // 0: not known
  std::optional<std::int64_t> total;  // of a bank
  Time recovery = 5'000'000;          // within which strong reads must be served after a fault
  Time timeout = kNever;              // of an operation
  Time round_trip = 0;                // the longest between two regions
  Time election_timeout = 500'000;    // of the nodes
  std::optional<Time> jitter;         // the longest random delay, if the test was simulated
  Time end = kNever;                  // kNever: the file does not say that the test ran to its end
  // Of a history of events, whose times are positions: when each was, in microseconds since the
  // first, if the file says that.
  std::vector<Time> moments;
  bool is_ordered_by_time = false;  // the positions follow the times, and not the lines
  // For MoveEvents(): the order that the positions do not follow. Empty if the two agree.
  std::vector<Time> other_order;
  std::vector<Caveat> caveats;  // of the reader
  bool has_numbers = true;  // of its own; else operations are called by the line where they begin
  std::vector<Operation> operations;
  std::vector<Failure> failures;
  std::vector<Fault> faults;
  std::vector<Sample> samples;  // of the nodes that answered
  ValueTable values;
  // What an object is before the first write; kNil unless the format or an option says otherwise.
  Value initial = kNil;
  // An `ok` read of nil says "unknown" and is skipped (knossos). Never applies to transactions.
  bool nil_reads_are_unknown = false;
  // In the models of text. See empty_values.h.
  bool empty_differs_from_absent = false;

  bool IsSkippedNilRead(const Operation& op) const {
    return nil_reads_are_unknown && op.is_read() && op.ok() && op.result == kNil;
  }
  const Failure& failure(const Operation& operation) const { return failures[operation.failure]; }
};

}  // namespace quorate::check
