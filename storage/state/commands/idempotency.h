// The stored results of writes that have an idempotency key. Nothing is kept in memory.
//
//   row                             value, as varints
//   idempotency/result/NAME         fingerprint, index, term, outcome, found, have; then the result
//   idempotency/queue/INDEX         deadline, charged bytes; then NAME
//   idempotency/user/USER           the charged bytes of that user
//   idempotency/total               IdempotencyTotal
//
// NAME is the length of the user's name, that name and the key. INDEX is as in ordered_number.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "client/proto/wire.pb.h"
#include "storage/state/commands/features.h"
#include "storage/state/key_space.h"

namespace quorate::storage {

inline constexpr std::size_t kMaxForgottenResults = 1'000;  // by one command

// Its fields are 0 if no result is stored.
Result<IdempotencyTotal> ReadIdempotencyTotal(const ReadableState& state);

// Whether the command only asks if its key was used. It stores no result, so it needs no room.
inline bool OnlyChecksKey(const wire::Command& command) {
  return command.idempotency().commit_only() && command.range_transaction().then().empty();
}

// One command with an idempotency key. `command` and `rows` must outlive it.
class IdempotentWrite {
 public:
  IdempotentWrite(const wire::Command& command, KeySpace& rows, Features features)
      : command_(command),
        rows_(rows),
        commit_only_(command.idempotency().commit_only() && features.Has(feature::kCommitKeys)) {}

  // Only reads. Returns true if the command is to be executed. Otherwise `applied` has the first
  // result, or the reason for the rejection.
  Result<bool> Admit(Applied& applied);
  // Call it after Admit() and the execution. It ignores outcomes that a retry may not have.
  void Store(const Applied& applied, std::uint64_t clock_us);

 private:
  Result<bool> Repeat(Applied& applied) const;
  bool HasRoom() const;

  const wire::Command& command_;
  KeySpace& rows_;
  const bool commit_only_;
  bool admitted_ = false;
  IdempotencyTotal total_;
  std::uint64_t user_bytes_ = 0;
};

// Removes the oldest results, as far as their deadlines have passed.
Status ForgetResults(std::uint64_t clock_us, KeySpace& rows);
// Reads all that ForgetResults() may read at any time.
Status ReadOldestResults(const ReadableState& state);

}  // namespace quorate::storage
