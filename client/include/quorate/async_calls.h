// The asynchronous calls of a Client. Each one works like the blocking call that client.h
// describes, but reports its result to an Asio completion token. The calls are thread-safe.
// Arguments are copied before a call returns, and a handler is never invoked from within the call.
#pragma once

#include <boost/asio/associated_executor.hpp>
#include <boost/asio/async_result.hpp>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/io_context.hpp>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "quorate/abi.h"
#include "quorate/access.h"
#include "quorate/administration.h"
#include "quorate/callback.h"
#include "quorate/cancellation_slot.h"
#include "quorate/election.h"
#include "quorate/handler.h"
#include "quorate/handler_executor.h"
#include "quorate/keys_arg.h"
#include "quorate/lock.h"
#include "quorate/members.h"
#include "quorate/options.h"
#include "quorate/read.h"
#include "quorate/session.h"
#include "quorate/status.h"
#include "quorate/string_arg.h"
#include "quorate/update.h"
#include "quorate/watch.h"
#include "quorate/write.h"

namespace quorate {

struct MemberOptions;

namespace internal {
class Core;
class LockMonitor;
struct Call;
struct CallDeleter {
  void operator()(Call* call) const;
};
using CallPtr = std::unique_ptr<Call, CallDeleter>;
// A sequence of calls with one result of type T.
template <typename T>
class ComposedOperation;
template <typename T>
using ComposedOperationPtr = std::shared_ptr<ComposedOperation<T>>;
// Instantiated only for the reply types of Client's calls. `slot` cancels just this call.
template <typename T>
void Submit(const std::shared_ptr<Core>& core, CallPtr call, Handler<T> handler,
            const Cancellation& slot = {});
template <typename T>
void Submit(const std::shared_ptr<Core>& core, ComposedOperationPtr<T> operation,
            Handler<T> handler, const Cancellation& slot = {});
// True in a forked child of the process that owns the client.
bool IsInherited(const Core& core);
}  // namespace internal

class AsyncCalls {
 public:
  AsyncCalls(AsyncCalls&&) = delete;

  template <typename CompletionToken>
  auto AsyncPut(StringViewArg key, StringViewArg value, const WriteOptions& o,
                CompletionToken&& token) {
    return Initiate<WriteReply>(MakePut(key, value, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncDelete(StringViewArg key, const WriteOptions& o, CompletionToken&& token) {
    return Initiate<WriteReply>(MakeDelete(key, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncCompareAndSet(StringViewArg key, const Expectation& expect, StringViewArg value,
                          const WriteOptions& o, CompletionToken&& token) {
    return Initiate<WriteReply>(MakeCompareAndSet(key, expect, value, o),
                                std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncIncrement(StringViewArg key, std::int64_t by, const WriteOptions& o,
                      CompletionToken&& token) {
    return Initiate<WriteReply>(MakeIncrement(key, by, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncAppend(StringViewArg key, StringViewArg value, const WriteOptions& o,
                   CompletionToken&& token) {
    return Initiate<WriteReply>(MakeAppend(key, value, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncTouch(StringViewArg key, std::chrono::milliseconds ttl, const WriteOptions& o,
                  CompletionToken&& token) {
    return Initiate<WriteReply>(MakeTouch(key, ttl, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncExecute(const Transaction& transaction, const WriteOptions& o,
                    CompletionToken&& token) {
    return Initiate<TransactionReply>(MakeExecute(transaction, o),
                                      std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncDeleteRange(const Range& range, std::uint32_t max_keys, const WriteOptions& o,
                        CompletionToken&& token) {
    return Initiate<DeleteRangeReply>(MakeDeleteRange(range, max_keys, o),
                                      std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncDeleteAll(const Range& range, const WriteOptions& o, CompletionToken&& token) {
    return Initiate<DeleteRangeReply>(MakeDeleteAll(range, o),
                                      std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncDeleteAllInSteps(const Range& range, const WriteOptions& o, CompletionToken&& token) {
    return Initiate<DeleteRangeReply>(MakeDeleteAllInSteps(range, o),
                                      std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  [[nodiscard]] auto AsyncOpenSession(const SessionOptions& options, const CallOptions& o,
                                      CompletionToken&& token) {
    return Initiate<Session>(MakeOpenSession(options, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncCloseSession(const Session& session, const CallOptions& o, CompletionToken&& token) {
    return Initiate<WriteReply>(MakeCloseSession(session, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  [[nodiscard]] auto AsyncAcquireLock(StringViewArg key, const LockOptions& o,
                                      CompletionToken&& token) {
    return Initiate<Lock>(MakeAcquireLock(key, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  [[nodiscard]] auto AsyncCampaign(StringViewArg name, StringViewArg value,
                                   const ElectionOptions& o, CompletionToken&& token) {
    return Initiate<ElectedLeader>(MakeCampaign(name, value, o),
                                   std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncProclaim(const ElectedLeader& leader, StringViewArg value, const CallOptions& o,
                     CompletionToken&& token) {
    return Initiate<WriteReply>(MakeProclaim(leader, value, o),
                                std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncResign(const ElectedLeader& leader, const CallOptions& o, CompletionToken&& token) {
    return AsyncCloseSession(leader.session(), o, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncLeader(StringViewArg name, const ReadOptions& o, CompletionToken&& token) {
    return Initiate<LeaderInfo>(MakeLeader(name, o), std::forward<CompletionToken>(token));
  }
  // `each` takes a const LeaderInfo& and returns false to stop. It runs on the loop's thread.
  template <std::invocable<const LeaderInfo&> Each, typename CompletionToken>
  auto AsyncObserve(StringViewArg name, Each&& each, const WatchOptions& o,
                    CompletionToken&& token) {
    return Initiate<LeaderInfo>(MakeObserveLeader(name, std::forward<Each>(each), o),
                                std::forward<CompletionToken>(token));
  }
  // `function` is an UpdateFunction. It runs on the loop's thread.
  template <typename Function, typename CompletionToken>
  auto AsyncUpdate(StringViewArg key, Function&& function, const UpdateOptions& o,
                   CompletionToken&& token) {
    return Initiate<UpdateReply>(MakeUpdate(key, std::forward<Function>(function), o),
                                 std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncGet(StringViewArg key, const ReadOptions& o, CompletionToken&& token) {
    return Initiate<GetReply>(MakeGet(key, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncMultiGet(KeysArg keys, const ReadOptions& o, CompletionToken&& token) {
    return Initiate<MultiGetReply>(MakeMultiGet(std::move(keys), o),
                                   std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncScan(const Range& range, const ScanOptions& o, CompletionToken&& token) {
    return Initiate<ScanPage>(MakeScan(range, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncScanNext(Cursor cursor, const ScanOptions& o, CompletionToken&& token) {
    return Initiate<ScanPage>(MakeScanNext(cursor, o), std::forward<CompletionToken>(token));
  }
  // `each` takes an Item& and returns false to stop. It runs on the loop's thread, even if the
  // handler has another executor.
  template <typename Each, typename CompletionToken>
  auto AsyncForEach(const Range& range, Each&& each, const ScanOptions& o,
                    CompletionToken&& token) {
    return Initiate<ScanSummary>(MakeForEach(range, std::forward<Each>(each), o),
                                 std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncScanAll(const Range& range, const ScanOptions& o, CompletionToken&& token) {
    return Initiate<ScanPage>(MakeScanAll(range, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncNextChanges(const Range& range, const WatchOptions& o, CompletionToken&& token) {
    return Initiate<ChangePage>(MakeNextChanges(range, o), std::forward<CompletionToken>(token));
  }
  // `each` takes a ChangePage& and returns false to stop. It runs on the loop's thread.
  template <typename Each, typename CompletionToken>
  auto AsyncWatch(const Range& range, Each&& each, const WatchOptions& o, CompletionToken&& token) {
    return Initiate<Token>(MakeWatch(range, std::forward<Each>(each), o),
                           std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncStatus(StringViewArg endpoint, const CallOptions& o, CompletionToken&& token) {
    return Initiate<NodeStatus>(MakeStatus(endpoint, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncReadDiagnostics(StringViewArg endpoint, StringViewArg document, const CallOptions& o,
                            CompletionToken&& token) {
    return Initiate<std::string>(MakeObserve(endpoint, document, o),
                                 std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncTakeStorageSnapshot(const CallOptions& o, CompletionToken&& token) {
    return Initiate<SnapshotTaken>(MakeSnapshot(o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncReadSnapshot(const SnapshotPiece& piece, const CallOptions& o,
                         CompletionToken&& token) {
    return Initiate<std::string>(MakeReadSnapshot(piece, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncListMembers(const CallOptions& o, CompletionToken&& token) {
    return Initiate<MemberList>(MakeListMembers(o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncChangeMembers(const std::vector<MemberChange>& changes, const CallOptions& o,
                          CompletionToken&& token) {
    return Initiate<MemberList>(MakeChangeMembers(changes, o),
                                std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncMoveLeader(std::uint64_t to, const CallOptions& o, CompletionToken&& token) {
    return Initiate<Leadership>(MakeMoveLeader(to, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncReadAccess(const CallOptions& o, CompletionToken&& token) {
    return Initiate<Access>(MakeReadAccess(o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncChangeAccess(const AccessChange& change, const CallOptions& o,
                         CompletionToken&& token) {
    return Initiate<WriteReply>(MakeChangeAccess(change, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncRevokeSessions(const SessionSelection& selection, const CallOptions& o,
                           CompletionToken&& token) {
    return Initiate<RevokeSessionsReply>(MakeRevokeSessions(selection, o),
                                         std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncRecordBackup(const SnapshotTaken& snapshot, const CallOptions& o,
                         CompletionToken&& token) {
    return Initiate<WriteReply>(MakeRecordBackup(snapshot, o),
                                std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncRecordSentBackup(const SnapshotTaken& snapshot, const CallOptions& o,
                             CompletionToken&& token) {
    return Initiate<WriteReply>(MakeRecordSentBackup(snapshot, o),
                                std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncExpectBackups(std::chrono::seconds max_age, const CallOptions& o,
                          CompletionToken&& token) {
    return Initiate<WriteReply>(MakeExpectBackups(max_age, o),
                                std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncChangeGlobal(const GlobalChange& change, const CallOptions& o,
                         CompletionToken&& token) {
    return Initiate<GlobalReply>(MakeChangeGlobal(change, o), std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncStartVerification(const StateRange& range, const CallOptions& o,
                              CompletionToken&& token) {
    return Initiate<WriteReply>(MakeStartVerification(range, o),
                                std::forward<CompletionToken>(token));
  }

  // The same calls with default options.

  template <typename CompletionToken>
  auto AsyncPut(StringViewArg key, StringViewArg value, CompletionToken&& token) {
    return AsyncPut(key, value, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncDelete(StringViewArg key, CompletionToken&& token) {
    return AsyncDelete(key, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncCompareAndSet(StringViewArg key, const Expectation& expect, StringViewArg value,
                          CompletionToken&& token) {
    return AsyncCompareAndSet(key, expect, value, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncIncrement(StringViewArg key, std::int64_t by, CompletionToken&& token) {
    return AsyncIncrement(key, by, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncAppend(StringViewArg key, StringViewArg value, CompletionToken&& token) {
    return AsyncAppend(key, value, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncTouch(StringViewArg key, std::chrono::milliseconds ttl, CompletionToken&& token) {
    return AsyncTouch(key, ttl, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncExecute(const Transaction& transaction, CompletionToken&& token) {
    return AsyncExecute(transaction, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncDeleteRange(const Range& range, std::uint32_t max_keys, CompletionToken&& token) {
    return AsyncDeleteRange(range, max_keys, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncDeleteAll(const Range& range, CompletionToken&& token) {
    return AsyncDeleteAll(range, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncDeleteAllInSteps(const Range& range, CompletionToken&& token) {
    return AsyncDeleteAllInSteps(range, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  [[nodiscard]] auto AsyncOpenSession(CompletionToken&& token) {
    return AsyncOpenSession({}, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  [[nodiscard]] auto AsyncOpenSession(const SessionOptions& options, CompletionToken&& token) {
    return AsyncOpenSession(options, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncCloseSession(const Session& session, CompletionToken&& token) {
    return AsyncCloseSession(session, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  [[nodiscard]] auto AsyncAcquireLock(StringViewArg key, CompletionToken&& token) {
    return AsyncAcquireLock(key, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  [[nodiscard]] auto AsyncCampaign(StringViewArg name, StringViewArg value,
                                   CompletionToken&& token) {
    return AsyncCampaign(name, value, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncProclaim(const ElectedLeader& leader, StringViewArg value, CompletionToken&& token) {
    return AsyncProclaim(leader, value, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncResign(const ElectedLeader& leader, CompletionToken&& token) {
    return AsyncResign(leader, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncLeader(StringViewArg name, CompletionToken&& token) {
    return AsyncLeader(name, {}, std::forward<CompletionToken>(token));
  }
  template <std::invocable<const LeaderInfo&> Each, typename CompletionToken>
  auto AsyncObserve(StringViewArg name, Each&& each, CompletionToken&& token) {
    return AsyncObserve(name, std::forward<Each>(each), WatchOptions(),
                        std::forward<CompletionToken>(token));
  }
  template <typename Function, typename CompletionToken>
  auto AsyncUpdate(StringViewArg key, Function&& function, CompletionToken&& token) {
    return AsyncUpdate(key, std::forward<Function>(function), {},
                       std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncGet(StringViewArg key, CompletionToken&& token) {
    return AsyncGet(key, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncMultiGet(KeysArg keys, CompletionToken&& token) {
    return AsyncMultiGet(std::move(keys), {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncScan(const Range& range, CompletionToken&& token) {
    return AsyncScan(range, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncScanNext(Cursor cursor, CompletionToken&& token) {
    return AsyncScanNext(cursor, {}, std::forward<CompletionToken>(token));
  }
  template <typename Each, typename CompletionToken>
  auto AsyncForEach(const Range& range, Each&& each, CompletionToken&& token) {
    return AsyncForEach(range, std::forward<Each>(each), {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncScanAll(const Range& range, CompletionToken&& token) {
    return AsyncScanAll(range, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncNextChanges(const Range& range, CompletionToken&& token) {
    return AsyncNextChanges(range, {}, std::forward<CompletionToken>(token));
  }
  template <typename Each, typename CompletionToken>
  auto AsyncWatch(const Range& range, Each&& each, CompletionToken&& token) {
    return AsyncWatch(range, std::forward<Each>(each), {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncStatus(StringViewArg endpoint, CompletionToken&& token) {
    return AsyncStatus(endpoint, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncReadDiagnostics(StringViewArg endpoint, StringViewArg document,
                            CompletionToken&& token) {
    return AsyncReadDiagnostics(endpoint, document, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncTakeStorageSnapshot(CompletionToken&& token) {
    return AsyncTakeStorageSnapshot({}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncListMembers(CompletionToken&& token) {
    return AsyncListMembers({}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncChangeMembers(const std::vector<MemberChange>& changes, CompletionToken&& token) {
    return AsyncChangeMembers(changes, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncMoveLeader(std::uint64_t to, CompletionToken&& token) {
    return AsyncMoveLeader(to, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncReadAccess(CompletionToken&& token) {
    return AsyncReadAccess({}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncChangeAccess(const AccessChange& change, CompletionToken&& token) {
    return AsyncChangeAccess(change, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncRevokeSessions(const SessionSelection& selection, CompletionToken&& token) {
    return AsyncRevokeSessions(selection, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncRecordBackup(const SnapshotTaken& snapshot, CompletionToken&& token) {
    return AsyncRecordBackup(snapshot, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncRecordSentBackup(const SnapshotTaken& snapshot, CompletionToken&& token) {
    return AsyncRecordSentBackup(snapshot, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncExpectBackups(std::chrono::seconds max_age, CompletionToken&& token) {
    return AsyncExpectBackups(max_age, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncChangeGlobal(const GlobalChange& change, CompletionToken&& token) {
    return AsyncChangeGlobal(change, {}, std::forward<CompletionToken>(token));
  }
  template <typename CompletionToken>
  auto AsyncStartVerification(const StateRange& range, CompletionToken&& token) {
    return AsyncStartVerification(range, {}, std::forward<CompletionToken>(token));
  }

 protected:
  struct IoThread;

  // handler.h gives the reason.
#pragma GCC diagnostic push
#if !defined(__clang__)
#pragma GCC diagnostic ignored "-Wmaybe-uninitialized"
#endif

  // Starts a call once its handler is known. cancel_after sets its timer on this executor.
  template <typename T>
  struct Starter {
    using executor_type = boost::asio::io_context::executor_type;
    executor_type get_executor() const noexcept { return loop->get_executor(); }

    template <typename AnyHandler, typename AnyCall>
    void operator()(AnyHandler handler, AnyCall call) const {
      internal::AsyncCallsNeedExceptions();
      const Cancellation slot = internal::CancellationOf(handler);
      internal::Submit<T>(core, std::move(call), OnItsExecutor(handler), slot);
    }

    // This function and the next three move from their arguments. References save several moves.
    template <typename AnyHandler>
    Handler<T> OnItsExecutor(AnyHandler& handler) const {
      auto executor = boost::asio::get_associated_executor(handler, get_executor());
      if constexpr (internal::kMayBeStrand<decltype(executor)>) {
        // A dispatch would run the program's strand inside the client's. The loop of an inherited
        // client may never run a posted handler.
        if (!internal::IsInherited(*core)) {
          if (const auto* strand = internal::AsLoopStrand(executor)) {
            return Posting(handler, *strand);
          }
          if (internal::IsStrand(executor, *loop)) return Posting(handler, executor);
        }
      }
      auto work = internal::TrackWork(executor);
      return Dispatching(handler, work);
    }

    template <typename AnyHandler, typename Executor>
    static Handler<T> Posting(AnyHandler& handler, const Executor& executor) {
      return [post = internal::PosterFor(executor), handler = std::move(handler)](
                 Result<T>&& result) mutable { post(WithResult(handler, result)); };
    }

    template <typename AnyHandler, typename Work>
    Handler<T> Dispatching(AnyHandler& handler, Work& work) const {
      return [loop = loop, work = std::move(work),
              handler = std::move(handler)](Result<T>&& result) mutable {
        static_cast<void>(work);
        const auto own = loop->get_executor();
        auto executor = boost::asio::get_associated_executor(handler, own);
        if constexpr (std::is_same_v<decltype(executor), executor_type>) {
          if (executor == own) return static_cast<void>(std::move(handler)(std::move(result)));
        } else if constexpr (std::is_same_v<decltype(executor), boost::asio::any_io_executor>) {
          // Coroutines use this type. This dispatch runs at once, so it needs no moves.
          if (own.running_in_this_thread() && executor == boost::asio::any_io_executor(own)) {
            return boost::asio::dispatch(own, [&] { std::move(handler)(std::move(result)); });
          }
        }
        boost::asio::dispatch(executor, WithResult(handler, result));
      };
    }

    template <typename AnyHandler>
    static auto WithResult(AnyHandler& handler, Result<T>& result) {
      return [handler = std::move(handler), result = std::move(result)]() mutable {
        std::move(handler)(std::move(result));
      };
    }

    std::shared_ptr<internal::Core> core;
    boost::asio::io_context* loop;
  };

#pragma GCC diagnostic pop

  class WatchOperation;
  class MirrorOperation;

  // Uses the loop of `thread`, or `loop` if `thread` is null.
  AsyncCalls(std::shared_ptr<IoThread> thread, boost::asio::io_context* loop,
             MemberOptions options);
  ~AsyncCalls();

  static internal::CallPtr MakePut(std::string_view key, std::string_view value,
                                   const WriteOptions& o);
  static internal::CallPtr MakeDelete(std::string_view key, const WriteOptions& o);
  static internal::CallPtr MakeCompareAndSet(std::string_view key, const Expectation& expect,
                                             std::string_view value, const WriteOptions& o);
  static internal::CallPtr MakeIncrement(std::string_view key, std::int64_t by,
                                         const WriteOptions& o);
  static internal::CallPtr MakeAppend(std::string_view key, std::string_view value,
                                      const WriteOptions& o);
  static internal::CallPtr MakeTouch(std::string_view key, std::chrono::milliseconds ttl,
                                     const WriteOptions& o);
  static internal::CallPtr MakeExecute(const Transaction& transaction, const WriteOptions& o);
  static internal::CallPtr MakeDeleteRange(const Range& range, std::uint32_t max_keys,
                                           const WriteOptions& o);
  static internal::CallPtr MakeOpenSession(const SessionOptions& options, const CallOptions& o);
  static internal::CallPtr MakeCloseSession(const Session& session, const CallOptions& o);
  static internal::CallPtr MakeGet(std::string_view key, const ReadOptions& o);
  static internal::CallPtr MakeMultiGet(KeysArg keys, const ReadOptions& o);
  static internal::CallPtr MakeScan(const Range& range, const ScanOptions& o);
  static internal::CallPtr MakeScanNext(Cursor cursor, const ScanOptions& o);
  internal::ComposedOperationPtr<Lock> MakeAcquireLock(std::string_view key,
                                                       const LockOptions& o) const;
  internal::ComposedOperationPtr<ElectedLeader> MakeCampaign(std::string_view name,
                                                             std::string_view value,
                                                             const ElectionOptions& o) const;
  static internal::ComposedOperationPtr<WriteReply> MakeProclaim(const ElectedLeader& leader,
                                                                 std::string_view value,
                                                                 const CallOptions& o);
  static internal::ComposedOperationPtr<LeaderInfo> MakeLeader(std::string_view name,
                                                               const ReadOptions& o);
  static internal::ComposedOperationPtr<LeaderInfo> MakeObserveLeader(
      std::string_view name, Callback<bool(const LeaderInfo&)> each, const WatchOptions& o);
  internal::ComposedOperationPtr<UpdateReply> MakeUpdate(std::string_view key,
                                                         UpdateFunction function,
                                                         const UpdateOptions& o) const;
  static internal::ComposedOperationPtr<ScanSummary> MakeForEach(const Range& range,
                                                                 Callback<bool(Item&)> each,
                                                                 const ScanOptions& o);
  static internal::ComposedOperationPtr<ScanPage> MakeScanAll(const Range& range,
                                                              const ScanOptions& o);
  static internal::ComposedOperationPtr<DeleteRangeReply> MakeDeleteAll(const Range& range,
                                                                        const WriteOptions& o);
  static internal::ComposedOperationPtr<DeleteRangeReply> MakeDeleteAllInSteps(
      const Range& range, const WriteOptions& o);
  static internal::CallPtr MakeNextChanges(const Range& range, const WatchOptions& o);
  static internal::ComposedOperationPtr<Token> MakeWatch(const Range& range,
                                                         Callback<bool(ChangePage&)> each,
                                                         const WatchOptions& o);
  Mirror MakeMirror(const Range& range, const MirrorOptions& o);
  static internal::CallPtr MakeStatus(std::string_view endpoint, const CallOptions& o);
  static internal::CallPtr MakeObserve(std::string_view endpoint, std::string_view document,
                                       const CallOptions& o);
  static internal::CallPtr MakeSnapshot(const CallOptions& o);
  static internal::CallPtr MakeReadSnapshot(const SnapshotPiece& piece, const CallOptions& o);
  static internal::CallPtr MakeListMembers(const CallOptions& o);
  static internal::CallPtr MakeChangeMembers(const std::vector<MemberChange>& changes,
                                             const CallOptions& o);
  static internal::CallPtr MakeMoveLeader(std::uint64_t to, const CallOptions& o);
  static internal::CallPtr MakeReadAccess(const CallOptions& o);
  static internal::CallPtr MakeChangeAccess(const AccessChange& change, const CallOptions& o);
  static internal::CallPtr MakeRevokeSessions(const SessionSelection& selection,
                                              const CallOptions& o);
  static internal::CallPtr MakeRecordBackup(const SnapshotTaken& snapshot, const CallOptions& o);
  static internal::CallPtr MakeRecordSentBackup(const SnapshotTaken& snapshot,
                                                const CallOptions& o);
  static internal::CallPtr MakeExpectBackups(std::chrono::seconds max_age, const CallOptions& o);
  static internal::CallPtr MakeChangeGlobal(const GlobalChange& change, const CallOptions& o);
  static internal::CallPtr MakeStartVerification(const StateRange& range, const CallOptions& o);

  // `call` is a CallPtr or a ComposedOperationPtr. It owns its arguments, because a lazy token such
  // as use_awaitable may start it after the caller's arguments have been destroyed.
  template <typename T, typename AnyCall, typename CompletionToken>
  auto Initiate(AnyCall call, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(Result<T>)>(Starter<T>{core_, loop_},
                                                                         token, std::move(call));
  }

  std::shared_ptr<IoThread> thread_;  // null if the caller provides the loop
  boost::asio::io_context* loop_;
  std::shared_ptr<internal::Core> core_;
  std::shared_ptr<internal::LockMonitor> locks_;
};

}  // namespace quorate
