// client/core: runs a client's calls on its event loop, from submission to completion.
//
// Reading order:
//   core.h                 admits and completes calls, and connects the classes below
//   router.h               makes attempts and handles their outcomes, by the rules in client/retry
//   node_chooser.h         chooses the node for the next attempt
//   watch_router.h         the same for watches, which poll in rounds
//   attempt_planner.h      decides when a call that waits for a node makes its next attempt
//   read_racer.h           the part of that decision for slow reads
//   attempt.h              begins and abandons attempts
//   node_evidence.h        updates the node table from the outcomes of calls
//   read_steps.h           the level and the deadline of each step of a read
//   write_order.h          keeps the order of writes across their retries
//   write_lane.h           one of its queues, with the run and the window of that queue
//   write_index.h          finds the earlier writes of a write's keys
//   leader_inquiry.h       avoids copies of a write while the leader is silent
//   call_progress.h        what postpones the deadline of a bulk transfer
//   call_scheduler.h       the outstanding calls, their deadlines and retry times
//   session_manager.h      keep-alives and the end of sessions
//   release_finisher.h     the releases that continue after Close()
//   member_refresher.h     follows membership changes
//   consistency_tracker.h  read-your-writes and age bounds
//   call_errors.h          error messages
//   explain.h              the attempt list of ReadOptions::explain
#pragma once

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/call/call.h"
#include "client/call/call_reporter.h"
#include "client/call/client_callbacks.h"
#include "client/call/loop_handle.h"
#include "client/call/request_id_generator.h"
#include "client/call/strand.h"
#include "client/common/validation.h"
#include "client/core/call_scheduler.h"
#include "client/core/consistency_tracker.h"
#include "client/core/member_refresher.h"
#include "client/core/release_finisher.h"
#include "client/core/restore_recovery.h"
#include "client/core/router.h"
#include "client/core/session_manager.h"
#include "client/net/codec.h"
#include "client/net/connection_pool.h"
#include "client/net/node_table.h"
#include "client/types/errors.h"

namespace quorate::internal {

// Submit(), MaxTimeFor(), seen() and CloseLoopHandle() may be called from any thread, and all other
// methods only on the loop. A handler runs as the last step of completing its call, or from a post,
// so it may start calls and close the client.
class Core final : public std::enable_shared_from_this<Core>,
                   public LoopHandle::Target,
                   private ConnectionPool::Listener,
                   private Router::Completer {
 public:
  static std::shared_ptr<Core> Make(boost::asio::io_context& loop, MemberOptions options);
  Core(boost::asio::io_context& loop, MemberOptions options);  // only for Make()
  ~Core() override;

  // For BulkClient. Any thread may call this before the first Submit().
  void ExtendDeadlinesOnProgress() { router_.ExtendDeadlinesOnProgress(); }
  // The longest time that a call can take.
  std::chrono::milliseconds MaxTimeFor(const Call& call) const {
    return router_.HasExtendableDeadline(call) ? kMaxTimeout : TimeFor(call);
  }
  std::chrono::milliseconds default_timeout() const { return options_.timeout; }
  boost::asio::io_context& loop() const { return strand_.loop(); }
  const Strand& strand() const { return strand_; }
  const ClientCallbacks& callbacks() const { return callbacks_; }  // for any thread
  const std::shared_ptr<OwningProcess>& owner() const { return owner_; }  // for any thread
  bool inherited() const { return owner_->inherited(); }
  const std::shared_ptr<LoopHandle>& loop_handle() const { return loop_handle_; }
  std::stop_token closed_token() const { return closed_source_.get_token(); }  // stops on the loop
  Seen& seen() { return consistency_.seen(); }

  // An inherited client has no loop, so it runs the handler on this thread.
  void Submit(CallPtr call);
  // Stops other threads from posting cancellations and abandoned sessions to the loop.
  void CloseLoopHandle() { loop_handle_->Close(); }
  // Fails all outstanding and future calls with kClosed. Releases continue for kMaxReleaseTime.
  void Close();
  // Any thread may call this once Close() is on its way. It does not wait on a thread of the loop.
  void WaitForReleases() const;
  // Destroys the handlers of outstanding calls, for a loop that is destroyed before it has run
  // Close(). A suspended coroutine owns the core, so they would otherwise keep each other alive.
  void DiscardHandlers();
  std::vector<Member> Members() const;
  const CallReporter& reporter() const { return reporter_; }

 private:
  // LoopHandle::Target.
  void Cancel(const CallList& calls) override;
  void OnLockLost(const std::shared_ptr<SessionState>& session, std::string reason) override {
    sessions_.OnLockLost(session, std::move(reason));
  }
  void EndAbandonedSessions() override;
  void EndHold(std::uint64_t serial) override { router_.EndHold(serial); }

  // ConnectionPool::Listener.
  bool OnReply(CallAttempt& attempt, const wire::Frame& frame) override;
  void OnNodeReady() override {
    members_.OnConnectionsChanged();
    router_.OnNodeReady();
  }
  void OnLeaderFound() override { router_.OnLeaderFound(); }
  void OnNodeSilent(const Node& node) override { router_.OnNodeSilent(node); }
  void OnRequestLost(CallAttempt& attempt, const Breakage& breakage, TimePoint now) override {
    router_.OnRequestLost(attempt, breakage, now);
  }
  void OnNodeDown(const Node& node, const Breakage& breakage, TimePoint now) override {
    members_.OnConnectionsChanged();
    router_.OnNodeDown(node, breakage, now);
  }
  void OnClusterConflict(const Error& error) override;

  // Router::Completer.
  void Fail(Call& call, Error error) override;
  void CompleteAsAlreadyClosed(Call& call) override;
  void CompleteWatch(Call& call, ChangePage page) override;

  // The time from the start of a call to its deadline.
  std::chrono::milliseconds TimeFor(const Call& call) const;
  // Counts the call as pending, and marks it as invalid if it exceeds the client's limit.
  void RecordSubmission(Call& call);
  // Like Submit(), for a caller on the loop. The call has started when this returns.
  void SubmitNow(CallPtr call);
  void Start(CallPtr call);
  // Also subscribes this client to the call's cancellations.
  Validation<ErrorPtr> ValidateCall(Call& call) const;

  bool OnWatchReply(CallAttempt& attempt, const wire::Frame& frame);
  void OnRefusal(CallAttempt& attempt, Error refusal);
  // These return false if the reply is malformed.
  template <typename T>
  bool Complete(CallAttempt& attempt, const wire::Frame& frame);
  template <typename T>
  bool TakeReply(Call& call, const wire::Frame& frame, T& reply);
  bool TakeReply(Call& call, const wire::Frame& frame, Session& session);
  bool TakeReply(Call& call, const wire::Frame& frame, OpenedSession& opened);
  void CompleteWithoutKeys(CallPtr call);
  void OnReadSucceeded(Call& call, ReadReply& reply);
  void OnWriteSucceeded(const Call& call, WriteReply& reply);

  // Removes a finished call from the scheduler and from its session's sequence.
  CallPtr Remove(Call& call, bool certainly_not_executed);
  // Releases the call's bytes and cancellations, and reports it. `node` is 0 if no reply named it.
  void RecordEnd(Call& call, std::uint64_t node, const Error* error,
                 const Certificate* certificate = nullptr);
  void PostError(CallPtr call, Error error);
  void FailAttachedCalls(bool connections_stay);
  void Disconnect();

  const Strand strand_;
  const ClientCallbacks callbacks_;
  const MemberOptions options_;
  const std::shared_ptr<OwningProcess> owner_ = OwningProcess::Of(loop());
  std::shared_ptr<LoopHandle> loop_handle_;
  std::atomic<std::size_t> pending_bytes_{0};  // of all submitted calls that have not ended
  bool closed_ = false;
  std::stop_source closed_source_;
  RequestIdGenerator request_ids_;
  Codec decoder_;
  const CallReporter reporter_;
  ConsistencyTracker consistency_;
  RestoreRecovery restores_{options_, consistency_.seen(), reporter_};
  NodeTable nodes_;
  ConnectionPool pool_;
  CallScheduler scheduler_;
  Router router_;
  SessionManager sessions_;
  MemberRefresher members_;
  ReleaseFinisher releases_{strand_, scheduler_, reporter_};
};

}  // namespace quorate::internal
