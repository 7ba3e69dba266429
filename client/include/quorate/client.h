// A client of a Quorate cluster.
//
//   quorate::Client client({.endpoints = {"127.0.0.1:7001", "127.0.0.1:7002"}});
//   auto put = client.Put("colour", "green");
//   if (!put) std::cerr << put.error() << '\n';
//   auto got = client.Get("colour", {.level = quorate::StaleBy(200ms), .timeout = 50ms});
//   if (got && got->found) std::cout << got->value << " at index " << got->revision << '\n';
//
// The other headers:
//   options.h, cancellation.h, callback.h    the options of a client and of its calls
//   read.h, write.h, result.h                arguments, replies and errors
//   level.h, token.h, certificate.h          how fresh a read must be, and the proof that it was
//   range_transaction.h, transact.h          transactions
//   update.h                                 read-modify-write of one key
//   session.h, lease.h, lock.h, election.h   exactly-once writes, and keys with an owner
//   watch.h, history.h, snapshot.h           changes, and earlier states
//   status.h, members.h, administration.h    operating a cluster
//   access.h                                 users and roles
//   explanation.h, printing.h, version.h     diagnostics
//
// Every call also comes as Async... (async_calls.h), with any Asio completion token of signature
// void(Result<T>): a callback, boost::asio::use_future, boost::asio::use_awaitable. Options may be
// left out:
//
//   auto got = co_await client.AsyncGet("colour", boost::asio::use_awaitable);
//
// Asio's own cancellation (`||` with a timer, cancel_after) ends a call at once, as a Cancellation
// does; Boost has it from 1.77 on.
//
// What to rely on:
// - One deadline bounds a call: queueing, dialling, retries and reply. When it passes the call
//   completes at once, and its connection lives on.
// - What was certainly not executed is tried again, with jittered exponential back-off, until the
//   deadline. A write is never sent again once it may have been executed: it ends with
//   ErrorClass::kUnknown. With a Session it is sent again, and executed once. Reads are always
//   tried again.
// - A client reads its own writes and never goes back, whichever node answers and at every level
//   (Options::session_guarantees).
// - Writes go to the leader, which is found and followed. So do strong reads, unless a nearer
//   follower answers them sooner. Other reads go to the nearest node, and to the next nearest if it
//   fails or rejects them. There is one connection to a node, which all calls share.
// - When every endpoint refuses, calls end with kCannotConnect after about a tenth of a second, not
//   at the deadline, unless Options::wait_for_nodes is set.
// - Keys of 1 byte to 4 KiB, values of up to 1 MiB (almost 1.5 MiB in a transaction). Calls
//   beyond Options::max_pending_bytes fail with kOverloaded.
// - No call throws, but for the one misuse named below, and exceptions from its own callbacks.
#pragma once

#include "quorate/toolchain.h"  // first, so that an old compiler reports only this header's error

#include <boost/asio/io_context.hpp>
#include <boost/version.hpp>
#include <chrono>
#include <cstdint>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "quorate/abi.h"
#include "quorate/access.h"
#include "quorate/administration.h"
#include "quorate/async_calls.h"
#include "quorate/async_history_calls.h"
#include "quorate/async_lease_calls.h"
#include "quorate/boost_version.h"
#include "quorate/callback.h"
#include "quorate/election.h"
#include "quorate/history.h"
#include "quorate/keys_arg.h"
#include "quorate/lease.h"
#include "quorate/level.h"
#include "quorate/lock.h"
#include "quorate/members.h"
#include "quorate/options.h"
#include "quorate/range_transaction.h"
#include "quorate/read.h"
#include "quorate/result.h"
#include "quorate/session.h"
#include "quorate/snapshot.h"
#include "quorate/status.h"
#include "quorate/string_arg.h"
#include "quorate/token.h"
#include "quorate/transact.h"
#include "quorate/update.h"
#include "quorate/version.h"
#include "quorate/watch.h"
#include "quorate/write.h"

namespace quorate {

namespace internal {
class ToolCalls;
}  // namespace internal

// Thread-safe, except for destruction. Handlers run on the client's loop, or on their associated
// executor if they have one. A slow handler delays everything else on the loop. An exception from a
// handler reaches the code that runs the loop. The client's own thread reports it to
// Observer::on_log, and continues.
class Client : public AsyncLeaseCalls {
 public:
  // The constructors have Boost's version and some build flags in their names: abi.h says why.

  // Owns one thread, which runs the loop until the client is destroyed.
  [[gnu::abi_tag(QUORATE_ABI)]] explicit Client(Options options);

  // Runs on the caller's loop, which must outlive the client. Any number of threads may run it, and
  // the client's handlers still run one at a time. Blocking calls need a thread outside the loop.
  [[gnu::abi_tag(QUORATE_SHARED_LOOP_ABI)]] Client(boost::asio::io_context& loop, Options options);

  // Closes, and waits for the owned thread, thus for a handler that is running. It waits for the
  // network only while a release is pending, for up to 2 s, and never on a thread of the loop.
  ~Client();
  Client(Client&&) = delete;

  // Completes every outstanding call now with kClosed (kUnknown for writes that may have been
  // sent). Later calls fail with kClosed, too. Open sessions are left to expire. A pending release
  // of a lock, session or lease continues in the background for up to 2 s. The stop tokens of all
  // handles are stopped when it returns.
  // Outside callbacks, it waits up to a second for a running callback of a handle or a call.
  void Close();
  // Like Close(), but also ends the callbacks in Options, and the wait has no limit.
  void StopAndWait();

  // The blocking calls. On the client's loop, a call would wait for itself, so it throws
  // std::logic_error. Any of them can fail with kDeadline, kCannotConnect, kOverloaded, kDenied,
  // kCancelled or kClosed, and with kInvalid or kTooLarge for its arguments. Writes are
  // linearizable, and durable once they succeed. Error::maybe_applied() tells whether a failed one
  // may take effect.

  // Sets the key. It loses its TTL, lease or session, unless the options give it one.
  Result<WriteReply> Put(StringViewArg key, StringViewArg value, const WriteOptions& o = {});
  // Deletes the key. It succeeds for an absent key, and WriteReply::found is then Found::kNo.
  Result<WriteReply> Delete(StringViewArg key, const WriteOptions& o = {});
  // Sets the key if the expectation holds; otherwise changes nothing and fails with kCompareFailed.
  Result<WriteReply> CompareAndSet(StringViewArg key, const Expectation& expect,
                                   StringViewArg value, const WriteOptions& o = {});
  // Adds to a decimal number of 64 bits; an absent key counts as 0. The sum is in the reply.
  // kNotANumber, kOutOfRange: nothing was changed.
  Result<WriteReply> Increment(StringViewArg key, std::int64_t by, const WriteOptions& o = {});
  // Appends to the value. An absent key counts as empty. kValueTooLarge: nothing was changed.
  Result<WriteReply> Append(StringViewArg key, StringViewArg value,
                            const WriteOptions& o = {});
  // Sets the key's TTL, or removes it if `ttl` is zero. The value and the revision do not change.
  // For an absent key, WriteReply::found is Found::kNo.
  Result<WriteReply> Touch(StringViewArg key, std::chrono::milliseconds ttl,
                           const WriteOptions& o = {});
  // Evaluates the comparisons and executes one branch, atomically. A failed comparison is no error,
  // so check `succeeded` in the reply.
  Result<TransactionReply> Execute(const Transaction& transaction, const WriteOptions& o = {});
  // Like Execute(), with ranges of keys and nested transactions.
  Result<RangeTransactionReply> ExecuteRange(const RangeTransaction& transaction,
                                             const WriteOptions& o = {});
  // Atomically deletes the first `max_keys` (1 to 1,000) keys of the range. The reply names the
  // first remaining key.
  Result<DeleteRangeReply> DeleteRange(const Range& range, std::uint32_t max_keys,
                                       const WriteOptions& o = {});
  // Deletes the range in one atomic write. kTooLarge: it exceeds about 12 MiB or 37,000 short keys
  // (docs/reference/limits.md), and nothing was deleted.
  Result<DeleteRangeReply> DeleteAll(const Range& range, const WriteOptions& o = {});
  // Deletes a range of any size in steps of DeleteRange(), between which other clients may read and
  // write. Each has the whole timeout. After an error, the finished steps stay: call it again.
  // This client's later writes of the range, or of the same ordered session, wait for its end.
  Result<DeleteRangeReply> DeleteAllInSteps(const Range& range, const WriteOptions& o = {});
  // Reads the key, calls `function` on this thread, and writes its result if the key is unchanged.
  // After a conflict it backs off and starts again. The result is applied at most once.
  // kCompareFailed: every attempt within the timeout met a conflict.
  Result<UpdateReply> Update(StringViewArg key, const UpdateFunction& function,
                             const UpdateOptions& o = {});
  // Runs `function` on this thread as a serializable transaction, again after each conflict. Its
  // writes are applied at most once. kCompareFailed: every attempt met a conflict. kInvalid:
  // history is off, or does not cover a read. kTooLarge: the commit exceeds a limit of range
  // transactions, where each key or range that was read or written is one part.
  Result<TransactReply> Transact(const TransactFunction& function, const TransactOptions& o = {});

  // The TTL is 1 s to 285 years. WriteOptions::lease chooses the id. kLeaseExists: it is taken.
  Result<LeaseReply> GrantLease(std::chrono::milliseconds ttl, const WriteOptions& o = {});
  // Restarts the lease's TTL once. kLeaseNotFound, here and below: the lease has ended.
  Result<LeaseReply> RenewLease(std::uint64_t id, const WriteOptions& o = {});
  // Restarts the lease's TTL now, and then regularly in the background.
  [[nodiscard]] Result<LeaseKeeper> KeepLeaseAlive(std::uint64_t id,
                                                   const LeaseKeeperOptions& o = {});
  // Ends the lease and deletes its keys.
  Result<LeaseReply> RevokeLease(std::uint64_t id, const WriteOptions& o = {});
  // Returns the lease's TTL and its remaining time.
  Result<LeaseDetails> ReadLease(std::uint64_t id, const ReadOptions& o = {});
  // Like ReadLease(), with one page of the lease's keys that follow `after`.
  Result<LeaseDetails> ListLeaseKeys(std::uint64_t id, StringViewArg after = {},
                                     const ReadOptions& o = {});
  // One page of the leases whose ids follow `after`.
  Result<LeasePage> ListLeases(std::uint64_t after = 0, const ReadOptions& o = {});

  // Opens a session, which is kept alive until it is closed or lost, or until its last handle or
  // the client is gone. kInvalid: the TTL is out of range. kTooMany: there are too many sessions.
  [[nodiscard]] Result<Session> OpenSession(const SessionOptions& options = {},
                                            const CallOptions& o = {});
  // Ends the session, which deletes its keys and releases its locks. For the session() of a lock,
  // it releases only that lock. kSessionExpired: the session or the lock had already ended. The
  // stop tokens are stopped first, even if the call then fails.
  Result<WriteReply> CloseSession(const Session& session, const CallOptions& o = {});
  // Waits in the lock's queue, and acquires it. kCompareFailed: it was still taken after
  // LockOptions::wait. The detail then names the holder, and `have` is its fencing token. After any
  // error, the client removes the keys that the attempt may have written.
  [[nodiscard]] Result<Lock> AcquireLock(StringViewArg key, const LockOptions& o = {});

  // Waits until this candidate leads the election `name`, and publishes `value`. The errors are
  // those of AcquireLock().
  [[nodiscard]] Result<ElectedLeader> Campaign(StringViewArg name, StringViewArg value,
                                               const ElectionOptions& o = {});
  // Publishes a new value without a new election. kSessionExpired: `leader` no longer leads.
  Result<WriteReply> Proclaim(const ElectedLeader& leader, StringViewArg value,
                              const CallOptions& o = {});
  // Ends the leadership, and waits until the cluster has recorded that, like CloseSession().
  Result<WriteReply> Resign(const ElectedLeader& leader, const CallOptions& o = {});
  // Reads the current leader. LeaderInfo::found is false while there is none.
  Result<LeaderInfo> Leader(StringViewArg name, const ReadOptions& o = {});
  // Calls `each` with the current leader, and again after each change, until it returns false.
  // Returns the last state. Continues through node failures, compaction and restores, but may then
  // skip leaders. WatchOptions::from and `previous` are ignored.
  Result<LeaderInfo> Observe(StringViewArg name,
                             const Callback<bool(const LeaderInfo&)>& each,
                             const WatchOptions& o = {});
  // Completes when `stop` is stopped, for example because a lock was lost. Any std::stop_token will
  // do. kClosed: the client was closed, and the token is not that of one of its handles.
  // kCancelled: Asio's cancellation has ended the wait.
  template <typename CompletionToken>
  auto AsyncWaitForStop(std::stop_token stop, CompletionToken&& token) {
    return Initiate<void>(MakeStopWait(std::move(stop)), std::forward<CompletionToken>(token));
  }

  // Reads the key at ReadOptions::level, which is linearizable by default. An absent key is no
  // error, so check GetReply::found. kStale, kNotCaughtUp, kNoQuorum: no node could meet the level.
  Result<GetReply> Get(StringViewArg key, const ReadOptions& o = {});
  // Reads all the keys at one index. kInvalid: there are more than 1,000 keys. kTooLarge: they
  // exceed 63 KiB, or the reply exceeds 1 MiB. Without keys, no node is asked, and the reply has
  // the position that the client has seen or the level names.
  Result<MultiGetReply> MultiGet(KeysArg keys, const ReadOptions& o = {});
  // Reads the first page of the range, in key order. ScanPage::next is the cursor for the rest.
  Result<ScanPage> Scan(const Range& range, const ScanOptions& o = {});
  // The page after the one that gave `cursor`. kCursorExpired if the cursor is too old or its
  // connection broke.
  Result<ScanPage> ScanNext(Cursor cursor, const ScanOptions& o = {});
  // Every item of the range, in the order of keys, with one page in memory; `each` may take the
  // item, and ends the scan with false. All items are from the state of the first page. If the
  // cursor is lost, the scan continues on any node, provided that the rest of the range has history
  // or is known to be unchanged. Otherwise it fails with kCursorExpired, or kDiverged after a
  // restore.
  Result<ScanSummary> ForEach(const Range& range, const Callback<bool(Item&)>& each,
                              const ScanOptions& o = {});
  // The whole range as one page, all at one index and all in memory. Where ForEach() would fail
  // with kCursorExpired, it starts again, at most twice.
  Result<ScanPage> ScanAll(const Range& range, const ScanOptions& o = {});

  // Fixes a state that satisfies `level`, for any number of reads. kInvalid: history is off.
  [[nodiscard]] Result<SnapshotReader> Snapshot(const Level& level, const CallOptions& o = {});
  // Switches history on, or changes its limits. kInvalid: it is on for another prefix. If it is on
  // for all keys, it stays so. For administrators.
  Result<HistoryReply> EnableHistory(const HistoryOptions& history = {}, const CallOptions& o = {});
  // Switches history off, and discards all earlier versions. For administrators.
  Result<HistoryReply> DisableHistory(const CallOptions& o = {});
  // Raises the floor to `revision`, which stays readable; 0: the current one. kCompacted: the floor
  // is already higher.
  Result<HistoryReply> CompactHistory(std::uint64_t revision, const CallOptions& o = {});
  Result<HistoryReply> CompactHistory(const Token& floor, const CallOptions& o = {});
  // Returns only HistoryPage::status.
  Result<HistoryPage> ReadHistory(const ReadOptions& o = {});
  // One page of the retained versions of a key.
  Result<HistoryPage> ListVersions(const VersionQuery& query, const ReadOptions& o = {});

  // Returns the changes after WatchOptions::from. It waits for one, or for WatchOptions::quiet. To
  // continue on any node, set `from` to ChangePage::next. kCompacted: changes are missing, so read
  // the range again.
  Result<ChangePage> NextChanges(const Range& range, const WatchOptions& o = {});
  // Calls `each` with pages of changes, in log order, until it returns false. It continues through
  // failures of nodes and of the cluster. An error, such as kCompacted, means that changes are
  // missing. kDenied: the password was rejected, or the permission is missing.
  Result<Token> Watch(const Range& range, const Callback<bool(ChangePage&)>& each,
                      const WatchOptions& o = {});
  // Returns a local copy of the range that follows all changes. It loads in the background, and its
  // reads fail until then.
  [[nodiscard]] quorate::Mirror Mirror(const Range& range, const MirrorOptions& o = {});
  // Mirror::Wait() and Mirror::WaitFor() for a mirror of this client. Both complete with the result
  // of WaitFor(). A wait does not keep its mirror running: it ends with kClosed when that stops.
  template <typename CompletionToken>
  auto AsyncWait(const quorate::Mirror& mirror, std::chrono::milliseconds time,
                 CompletionToken&& token) {
    return AsyncWaitFor(mirror, Token(), time, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncWaitFor(const quorate::Mirror& mirror, const Token& position,
                    std::chrono::milliseconds time, CompletionToken&& token) {
    return Initiate<Token>(MakeMirrorWait(mirror, position, time),
                           std::forward<CompletionToken>(token));
  }

  Result<NodeStatus> Status(StringViewArg endpoint, const CallOptions& o = {});
  // What that node has seen lately, as JSON: "history/60", "requests/ID" and so on, the same
  // documents as at its HTTP port (docs/reference/diagnostics.md). kInvalid names those that there
  // are.
  Result<std::string> ReadDiagnostics(StringViewArg endpoint, StringViewArg document,
                                      const CallOptions& o = {});
  // Has CallOptions::node take a snapshot of its state now. Large ones take a while: give it a
  // timeout of minutes. kNotCaughtUp: its state is not the cluster's; see
  // CallOptions::behind_is_fine.
  Result<SnapshotTaken> TakeStorageSnapshot(const CallOptions& o = {});
  // Fewer bytes than asked for come only at the end of the file. CallOptions::node must name the
  // node that took it. kSnapshotGone: it is no longer kept.
  Result<std::string> ReadSnapshot(const SnapshotPiece& piece, const CallOptions& o);
  // The nodes known so far: the endpoints, then those learned.
  std::vector<Member> Members();

  // Who takes part, as the leader knows it, or another node if there is none.
  Result<MemberList> ListMembers(const CallOptions& o = {});
  // All together, each of another member. Answers once that is final, whoever leads by then. What
  // is so already counts as done: after kUnknown, ask again. kNotNow: the detail says why, and what
  // to do first. Without changes, it works like ListMembers().
  Result<MemberList> ChangeMembers(const std::vector<MemberChange>& changes,
                                   const CallOptions& o = {});
  // Has this member lead; 0: the healthiest voter. Answers once it does, and at once if it does
  // already. Writes go on: those that come meanwhile wait for a moment.
  Result<Leadership> MoveLeader(std::uint64_t to = 0, const CallOptions& o = {});

  // As whom this client is known, and what that user may do; for administrators, all users and
  // roles.
  Result<Access> ReadAccess(const CallOptions& o = {});
  // Counts from WriteReply::revision on, on all nodes. New secrets take some 50 ms each.
  Result<WriteReply> ChangeAccess(const AccessChange& change, const CallOptions& o = {});
  // Ends the selected sessions and releases their locks. For administrators.
  Result<RevokeSessionsReply> RevokeSessions(const SessionSelection& selection,
                                             const CallOptions& o = {});
  // Makes every member hash its state as of WriteReply::revision, in the background.
  // ReadDiagnostics() of "verify/REVISION" returns each member's result. For administrators.
  Result<WriteReply> StartVerification(const StateRange& range = {}, const CallOptions& o = {});
  // Tells the cluster that a complete copy of this snapshot is stored safely. Needs Role::backup.
  Result<WriteReply> RecordBackup(const SnapshotTaken& snapshot, const CallOptions& o = {});
  // The same for a copy that went to a receiver who may lose it. It does not count as a backup, but
  // `quorate confirm-backup` can then make it count.
  Result<WriteReply> RecordSentBackup(const SnapshotTaken& snapshot, const CallOptions& o = {});
  // Makes backups overdue after `max_age`: 1 s to 365 days, or 0 for never. For administrators.
  Result<WriteReply> ExpectBackups(std::chrono::seconds max_age, const CallOptions& o = {});
  // Changes or lists the global prefixes. For administrators.
  Result<GlobalReply> ChangeGlobal(const GlobalChange& change, const CallOptions& o = {});

  // What this client has seen. Never wait; from any thread, handlers included.

  // Everything that its replies and acknowledged writes have shown; false: nothing yet.
  Token Seen() const;
  // From now on reads include this as well (unless session guarantees are off). A token of another
  // history replaces what was seen: reads fail with kDiverged unless the cluster is of that
  // history.
  void Include(const Token& token);
  // Discards what the client has seen. After kDiverged, this is needed only if the token came from
  // Include(), or if Options::recover_after_restore is off.
  void Forget();

 protected:
  // For MemberClient. Without a `loop`, the client owns a thread.
  Client(boost::asio::io_context* loop, const MemberOptions& options);

  internal::ComposedOperationPtr<Token> MakeMirrorWait(const quorate::Mirror& mirror,
                                                       const Token& position,
                                                       std::chrono::milliseconds time) const;
  internal::ComposedOperationPtr<void> MakeStopWait(std::stop_token stop) const;

 private:
  friend class internal::ToolCalls;

  void BeginClose();
  void EndThread();
};

}  // namespace quorate
