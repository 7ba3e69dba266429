// The life cycle of a client's sessions: opening, keep-alives, expiry and closing.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "client/call/call.h"
#include "client/call/loop_handle.h"
#include "client/call/session.h"
#include "client/call/strand.h"
#include "client/common/validation.h"
#include "client/types/errors.h"

namespace quorate::internal {

// Updates sessions from the outcomes of calls, and makes the calls that keep sessions alive and
// close abandoned ones. call/session.h has the sequence numbers and the keep-alive timer. Used only
// on the client's loop.
class SessionManager {
 public:
  // `submit` starts a call that the manager has made.
  SessionManager(const Strand& strand, std::function<void(CallPtr)> submit);

  // `guard` keeps this object alive during its callbacks. It must be set before the first session
  // is opened.
  void SetGuard(std::weak_ptr<void> guard);

  // Rejects a call whose session belongs to another client, has ended, or has too many outstanding
  // writes.
  Validation<ErrorPtr> ValidateSession(const Call& call) const;

  static void OnCallStarted(const Call& call);

  // Starts to keep alive the session that `call` has opened. When the last copy of the result is
  // destroyed, the session is reported to `loop_handle` as abandoned.
  Session OnOpened(Call& call, std::uint64_t id, std::uint64_t incarnation,
                   std::shared_ptr<LoopHandle> loop_handle);

  // Follows OnOpened() for an opening write.
  void OnOpeningAnswered(const Call& call, SessionState& session);

  // These three ignore calls that neither use nor open a session.
  void OnWriteSucceeded(const Call& call);
  void OnAttemptRefused(const Call& call, const Error& refusal);
  void OnCallFailed(Call& call, const Error& error);

  // Records what a share's clean-up must delete.
  static void OnTransactionExecuted(const Call& call, const TransactionReply& reply);
  // A write in a session's sequence has received a result of this size.
  void OnResult(const Call& call, std::size_t bytes);
  // The state machine has rejected the write, because it cannot cache a further result.
  void OnSessionFull(Call& call);

  // The part of MarkLost() that runs on the loop.
  void OnLockLost(const std::shared_ptr<SessionState>& session, std::string reason);
  // Closes a lost session, once none of its writes needs a stored result.
  void CloseIfIdle(const std::shared_ptr<SessionState>& session);
  // Closes a session whose last handle is gone, unless it is known to have ended.
  void CloseAbandoned(const std::shared_ptr<SessionState>& session);
  // Stops all keep-alives.
  void Stop() { keeper_.Stop(); }

 private:
  void CancelOpening(const Call& call);
  // Hands the call's place in the sequence to a copy of the call. See session_share.h.
  void RepeatUnknownWrite(Call& call);
  void OnGivenUp(const std::shared_ptr<SessionState>& session);
  // Repeats the request until the cluster answers or the client is closed. The clean-up of a share
  // is also repeated after a rejection, and ends when its session is lost.
  void SendClose(const std::shared_ptr<SessionState>& session,
                 std::chrono::milliseconds delay = {});
  void OnCloseFailed(const std::shared_ptr<SessionState>& session, const Error& error);
  void SendKeepAlive(const std::shared_ptr<SessionState>& session);
  void AddReceived(const Call& call, std::size_t bytes);
  void ReportReceived(const std::shared_ptr<SessionState>& session);

  const Strand strand_;
  const std::function<void(CallPtr)> submit_;
  std::weak_ptr<void> guard_;
  SessionKeeper keeper_;
};

}  // namespace quorate::internal
