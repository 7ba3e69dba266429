#include "src/server/protocol/write_errors.h"

#include <format>

#include "client/common/parse.h"
#include "client/proto/limits.h"
#include "src/server/protocol/errors.h"

namespace quorate::server {
namespace {

wire::Error LockLostError() {
  wire::Error error = MakeError(wire::SESSION_EXPIRED,
                                "the session's lock was lost, because its key was deleted or "
                                "overwritten. The write was not executed: acquire the lock again");
  error.set_because(wire::LOCK_LOST);
  return error;
}

wire::Error CompareFailedError(std::uint64_t last_write, const Request& request) {
  if (request.operation->command == wire::Command::kChangeAccess) {
    return MakeError(wire::COMPARE_FAILED,
                     "users or roles were changed concurrently: read them again and retry",
                     LastWrite{last_write});
  }
  return MakeError(wire::COMPARE_FAILED,
                   last_write == 0
                       ? "the key does not exist"
                       : std::format("the key was last written at index {}", last_write),
                   LastWrite{last_write});
}

wire::Error ResultTooLargeError(std::uint64_t bytes, const Request& request) {
  if (bytes == 0) {
    return MakeError(wire::TOO_LARGE,
                     "the transaction would delete more than its max_deleted_bytes allows. No "
                     "changes were made: use a smaller range, or the steps of DeleteRange");
  }
  const bool ranges = request.operation->command == wire::Command::kRangeTransaction;
  const std::size_t limit =
      ranges ? wire::kMaxRangeResultBytes : storage::kMaxTransactionResultBytes;
  return MakeError(
      wire::TOO_LARGE,
      std::format("the transaction would return {} bytes of {}, and the limit is {}. No changes "
                  "were made: read fewer values in one transaction",
                  bytes, ranges ? "results or more" : "values", limit),
      OverLimit{bytes, limit});
}

wire::Error ResultLimitError(std::uint64_t bytes, const Request& request) {
  return MakeError(wire::TOO_LARGE, wire::CAUSE_RESULT_LIMIT,
                   std::format("the result has {} bytes, and the request allows {}. This attempt "
                               "made no changes: send a new write with a higher max_result_bytes",
                               bytes, request.max_result_bytes),
                   OverLimit{bytes, request.max_result_bytes});
}

// The permissions for leases and compaction depend on the state, so admission cannot check them.
wire::Error WriteDeniedError(const Request& request) {
  switch (request.operation->command) {
    case wire::Command::kKeepLease:
      return MakeError(wire::DENIED,
                       "keeping a lease alive requires being its owner or an administrator, or "
                       "write permission for all its keys. No changes were made");
    case wire::Command::kRevokeLease:
      return MakeError(
          wire::DENIED,
          "revoking a lease requires write permission for all its keys. No changes were made");
    case wire::Command::kCompactHistory:
      return MakeError(wire::DENIED,
                       "compacting the history requires write permission for its whole prefix. No "
                       "changes were made");
    default:
      return MakeError(wire::DENIED,
                       "the user's permissions changed before the write was executed, or it names "
                       "a lease that the user may not use. No changes were made");
  }
}

wire::Error TooManyLeases(std::uint64_t limit) {
  const bool of_user = limit < wire::kMaxLeases;
  return MakeError(wire::TOO_MANY, of_user ? wire::CAUSE_USER_QUOTA : wire::CAUSE_LEASE_LIMIT,
                   std::format("{} {} leases, which is the limit. Revoke some, or let more keys "
                               "share each lease",
                               of_user ? "this user has" : "the cluster has", limit),
                   OverLimit{limit, limit});
}

wire::Error BelowFloorError(raft::Index floor, const Request& request) {
  const bool compacts = request.operation->command == wire::Command::kCompactHistory;
  return MakeError(
      wire::COMPACTED, compacts ? wire::CAUSE_ALREADY_COMPACTED : wire::CAUSE_BELOW_FLOOR,
      compacts ? std::format("the history is already compacted up to index {}", floor)
               : std::format("the transaction names an index below the history floor, which is {}. "
                             "No changes were made: start again from a newer index",
                             floor),
      BelowFloor{floor});
}

wire::Error NoHistoryError(const storage::HistoryStatus& history, const Request& request) {
  wire::Error error = history.enabled ? OutsideHistoryPrefix() : HistoryIsOff();
  if (request.operation->command == wire::Command::kRangeTransaction) {
    error.mutable_message()->append(
        ". A key without history has no version and no creation index, but you can compare or sort "
        "by its index. No changes were made");
  }
  return error;
}

wire::Error SessionError(const storage::Applied& applied, const Request& request) {
  using storage::Outcome;
  const std::uint64_t number = applied.have;
  switch (applied.outcome) {
    case Outcome::kLockLost:
      return LockLostError();
    case Outcome::kSessionSeqGone:
      return MakeError(wire::SESSION_SEQ_GONE,
                       std::format("the client has already acknowledged this result, and all "
                                   "results below seq {}. This attempt was not executed",
                                   number),
                       SessionSequence{number});
    case Outcome::kOutOfOrder:
      return MakeError(wire::OUT_OF_ORDER,
                       std::format("the session's last executed command has seq {}, and this "
                                   "command is not the next one. It was not executed",
                                   number),
                       SessionSequence{number, request.seq});
    case Outcome::kTooManyPending:
      return MakeError(
          wire::OVERLOADED,
          std::format("too many session results are waiting for clients to acknowledge them with "
                      "acked_below ({}). This attempt was not executed",
                      number),
          OverLimit{number});
    case Outcome::kTooManySessions:
      return TooManySessions(number);
    case Outcome::kUserSessionLimit:
      return MakeError(
          wire::TOO_MANY, wire::CAUSE_USER_QUOTA,
          std::format("this user has {} sessions, which is its share of the cluster's {}. Close "
                      "some, or ask an administrator to run `quorate session revoke --owner USER`",
                      number, wire::kMaxSessions),
          OverLimit{number, number});
    default:
      return MakeError(wire::SESSION_EXPIRED,
                       "the session has expired, was closed or never existed. This attempt was not "
                       "executed, but an earlier one may have been: open a new session");
  }
}

wire::Error TooManyResults(std::uint64_t bytes) {
  return MakeError(wire::TOO_MANY, wire::CAUSE_IDEMPOTENCY_LIMIT,
                   std::format("the stored results of this user's idempotency keys take {} "
                               "bytes, and no more are available. Wait for old keys to expire, "
                               "or raise --max-idempotency-bytes (results get at most a quarter "
                               "of --max-database-bytes)",
                               bytes),
                   OverLimit{bytes, bytes});
}

wire::Error MissingRoleError(const storage::Applied& applied) {
  wire::WriteResult result;
  const std::string name = result.ParseFromString(applied.result) ? result.value() : "";
  return MakeError(wire::INVALID,
                   std::format("the role {} does not exist. No changes were made: create it with "
                               "`quorate role set` before you assign it",
                               Quoted(name)));
}

wire::Error OtherPrefixError() {
  return MakeError(wire::INVALID,
                   "history is already on for another prefix, which `quorate history status` "
                   "shows. To change the prefix, first run `quorate history off`, which "
                   "discards all past versions");
}

wire::Error TooManyPrefixesError() {
  return MakeError(wire::TOO_MANY,
                   std::format("there can be at most {} global prefixes. Remove one, or use a "
                               "shorter prefix that covers several",
                               wire::kMaxGlobalPrefixes),
                   OverLimit{wire::kMaxGlobalPrefixes + 1, wire::kMaxGlobalPrefixes});
}

}  // namespace

wire::Error TooManySessions(std::uint64_t open) {
  return MakeError(wire::TOO_MANY, wire::CAUSE_SESSION_LIMIT,
                   std::format("{} sessions are open in this cluster, and the limit is {}. Close "
                               "some, or wait for them to expire",
                               open, wire::kMaxSessions),
                   OverLimit{open, wire::kMaxSessions});
}

wire::Error WriteError(const storage::Applied& applied, const Request& request,
                       const storage::HistoryStatus& history) {
  using storage::Outcome;
  const std::uint64_t number = applied.have;  // its meaning depends on the outcome
  switch (applied.outcome) {
    case Outcome::kCompareFailed:
      return CompareFailedError(number, request);
    case Outcome::kNotANumber:
      return MakeError(
          wire::NOT_A_NUMBER,
          std::format(
              "the value written at index {} is not a 64-bit decimal integer. No changes were made",
              number),
          LastWrite{number});
    case Outcome::kOutOfRange:
      return MakeError(wire::OUT_OF_RANGE,
                       "the sum overflows a signed 64-bit integer. No changes were made",
                       LastWrite{number});
    case Outcome::kValueTooLarge:
      return MakeError(
          wire::VALUE_TOO_LARGE,
          std::format("the value would have {} bytes, and the limit is {}. No changes were made",
                      number, wire::kMaxValueBytes),
          OverLimit{number, wire::kMaxValueBytes});
    case Outcome::kResultTooLarge:
      return ResultTooLargeError(number, request);
    case Outcome::kResultLimit:
      return ResultLimitError(number, request);
    case Outcome::kTooMuchVisited:
      return MakeError(wire::TOO_LARGE,
                       std::format("the transaction would visit more than {} keys or {} bytes. No "
                                   "changes were made: use smaller ranges",
                                   wire::kMaxVisitedKeys, wire::kMaxVisitedBytes));
    case Outcome::kKeyNotFound:
      return MakeError(wire::KEY_NOT_FOUND,
                       "a put keeps the value or the lease of a key that does not exist. No "
                       "changes were made");
    case Outcome::kDenied:
      return WriteDeniedError(request);
    case Outcome::kTooManyUsers:
      return MakeError(wire::TOO_MANY,
                       std::format("users and roles would total {} bytes, but the limit is {}",
                                   number, wire::kMaxAccessBytes),
                       OverLimit{number, wire::kMaxAccessBytes});
    case Outcome::kNoAdministrator:
      return MakeError(wire::DENIED,
                       "the change would leave the cluster without an administrator, and was not "
                       "made. Give another user an administrator role first");
    case Outcome::kMissingRole:
      return MissingRoleError(applied);
    case Outcome::kLeaseNotFound:
      return LeaseNotFound(number);
    case Outcome::kLeaseExists:
      return MakeError(wire::LEASE_EXISTS,
                       std::format("lease {} already exists, or its keys are still being deleted. "
                                   "Choose another ID, or let the cluster choose one",
                                   number));
    case Outcome::kTooManyLeases:
      return TooManyLeases(number);
    case Outcome::kCompacted:
      return BelowFloorError(number, request);
    case Outcome::kFutureIndex:
      return MakeError(wire::FUTURE_TOKEN,
                       std::format("the request names an index that has not been committed. The "
                                   "highest index was {}. No changes were made",
                                   number),
                       NotCaughtUp{number, 0});
    case Outcome::kNoHistory:
      return NoHistoryError(history, request);
    case Outcome::kOtherPrefix:
      return OtherPrefixError();
    case Outcome::kIdempotencyKeyReused:
      return MakeError(wire::INVALID, wire::CAUSE_IDEMPOTENCY_KEY_REUSED,
                       "this idempotency key was already used for a different write. No changes "
                       "were made: give each new write a new key");
    case Outcome::kTooManyResults:
      return TooManyResults(number);
    case Outcome::kTooManyPrefixes:
      return TooManyPrefixesError();
    case Outcome::kSessionExpired:
    case Outcome::kLockLost:
    case Outcome::kSessionSeqGone:
    case Outcome::kOutOfOrder:
    case Outcome::kTooManyPending:
    case Outcome::kTooManySessions:
    case Outcome::kUserSessionLimit:
      return SessionError(applied, request);
    default:
      return MakeError(wire::UNSUPPORTED, "the state machine does not support this command");
  }
}

}  // namespace quorate::server
