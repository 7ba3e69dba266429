// A session as its client keeps it: the numbers of its writes, and its life.
#pragma once

#include <atomic>
#include <boost/asio/steady_timer.hpp>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/call/callback_gate.h"
#include "client/call/commands.h"
#include "client/call/received_results.h"
#include "client/call/session_share.h"
#include "client/call/stop_signal.h"
#include "client/call/strand.h"
#include "client/types/boot_clock.h"
#include "quorate/session.h"

namespace quorate {

// Null: none.
const std::shared_ptr<internal::SessionState>& StateOf(const Session& session);

namespace internal {

class LoopHandle;
struct Call;

// The sessions that a client keeps alive, by the time of their next check.
using SessionSchedule = std::multimap<BootTime, std::shared_ptr<SessionState>>;

// Belongs to its client's loop, but for what is atomic and what never changes.
struct SessionState : std::enable_shared_from_this<SessionState> {
  SessionState(const void* owner, std::uint64_t session, std::uint64_t history,
               SessionOptions session_options)
      : client(owner), id(session), incarnation(history), options(std::move(session_options)) {}

  // Once all copies of the handle are gone, the session is abandoned at `loop`. Calls of the
  // session have copies too. The handle of a share keeps `shared`, a handle of its session.
  static Session Handle(std::shared_ptr<SessionState> state, std::shared_ptr<LoopHandle> loop,
                        std::shared_ptr<SessionState> shared = nullptr);
  // Returns `any` for an operation to store. Its session stays open, but does not prolong on_lost.
  template <typename AnyOptions>
  static AnyOptions Unsubscribed(AnyOptions any) {
    any.session.subscription_.reset();
    return any;
  }

  const void* const client;  // the SessionManager that opened it; never followed
  const std::uint64_t id;
  const std::uint64_t incarnation;  // of the history that the id counts in; 0: not known
  const SessionOptions options;
  const CallbackGatePtr gate = options.on_lost ? std::make_shared<CallbackGate>() : nullptr;

  std::atomic<bool> lost{false};
  // Nobody has taken its keys before then; BootTime's count.
  std::atomic<BootClock::rep> safe_until{0};

  std::weak_ptr<LoopHandle> loop;  // set by Handle()
  std::shared_ptr<StopSignal> stop;  // likewise

  // Null unless this is a lock's share of another session. It is set before Handle().
  std::unique_ptr<SessionShare> share;
  // The shares of this session that have written, and whose handles exist.
  std::set<std::weak_ptr<SessionState>, std::owner_less<>> shares;

  // See GuardWrites(). `guard_key` never changes once `guarded` is set.
  std::string guard_key;
  std::atomic<bool> guarded{false};
  std::atomic<bool> rewrites_guard_key{false};  // the holder has given its lock key a new value

  // The session holds a place in a lock's queue. If it is lost, its successor takes over that place
  // before it is closed.
  std::atomic<bool> waits_for_lock{false};

  // Set if a copy of the opening write may still be executed. Closing the session cancels it.
  std::string opening_token;

  // The session only makes retries safe, and unrelated callers share it. A write for which it has
  // no capacity continues without it.
  bool best_effort = false;

  ReceivedResults received;

  bool notify = true;            // on_lost has not been called, and the owner still wants it
  int closing = 0;               // outstanding calls that close the session
  bool close_when_idle = false;  // it is lost, and is closed after its last write
  std::string lost_reason;       // see MarkLost(); empty if it ended for another reason

  bool ended = false;     // closed, or a node said that it has expired
  bool given_up = false;  // the client takes no more writes in it, and closes it
  bool keeping = false;   // a KeepSession is under way
  BootTime keep_again{};  // not before, if the last one failed
  std::optional<SessionSchedule::iterator> scheduled;  // while it is kept alive

  // Unordered: seqs [first_open, first_open + open.size()) were given out; the flags say which have
  // not ended. The first flag is always set.
  std::uint64_t first_open = 1;
  std::deque<bool> open;

  // Ordered: one write is under way, the others wait for it. What was certainly not executed gives
  // its seq back: the node takes nothing but the direct successor of the last that was executed.
  Call* under_way = nullptr;
  std::deque<Call*> waiting;
  std::uint64_t next_ordered = 1;
};

// True in a forked child of the process that opened the session.
bool IsInherited(const SessionState& session);

// For locks. Both functions may be called from any thread. StateOf() gives their argument, and a
// weak_ptr made from it expires with the last Session handle.

// From now on, the cluster executes the session's writes only while `key` exists and is attached to
// the session. A rejected write has the effect of MarkLost(). Call this at most once per session.
void GuardWrites(SessionState& session, std::string key);

// Session::lost() becomes true at once, on_lost is called once on the loop, and later writes fail
// with kSessionExpired and `reason` ("the lock ... was lost: its key was deleted"). The session is
// closed when its outstanding writes have ended. on_lost is not called if the owner is closing it.
void MarkLost(const std::shared_ptr<SessionState>& session, std::string reason);

// Numbers.

inline constexpr std::size_t kMaxPendingWrites = 1'024;

bool HasRoom(const SessionState& session);
bool HasOutstandingWrites(const SessionState& session);
// Gives the call its seq, or lets it wait for its turn (CallState::kQueued).
void Admit(SessionState& session, Call& call);
// Whose turn it is now, if a call waited for it.
Call* Release(SessionState& session, Call& call, bool certainly_not_executed);
// Turns a write that was certainly not executed into one without a session. Unordered only.
void LeaveSession(Call& call);
SessionRef RefFor(const SessionState& session, const Call& call);

// Life.

// Keeps the sessions of a client alive, and says when one is lost. Belongs to the client's loop.
class SessionKeeper {
 public:
  using Action = std::function<void(const std::shared_ptr<SessionState>&)>;

  // `keep` sends a KeepSession for the session. `give_up` is called once a session is lost because
  // no keep-alive was answered in time. `report` takes all of SessionState::received.
  SessionKeeper(const Strand& strand, Action keep, Action give_up, Action report)
      : timer_(strand.executor()),
        keep_(std::move(keep)),
        give_up_(std::move(give_up)),
        report_(std::move(report)) {}

  // `guard` keeps this object alive: while it is gone, nothing is called.
  void Add(std::shared_ptr<SessionState> session, BootTime asked_at, std::weak_ptr<void> guard);
  // What `keep` sent was answered, or failed.
  void Kept(SessionState& session, bool answered);
  // A command of the session was answered that was first sent at that time: the cluster's clock
  // cannot have counted from before.
  void Answered(SessionState& session, BootTime first_sent);
  // Follows a change of SessionState::received.
  void ScheduleReport(SessionState& session);
  // A node says that it has ended.
  void Lost(SessionState& session);
  // Its owner is gone: nobody is told any more.
  void Abandoned(SessionState& session);
  // It was closed on purpose.
  void Closed(SessionState& session);
  void Stop();

 private:
  void Arm();
  void OnTimer();
  void Check(const std::shared_ptr<SessionState>& session, BootTime now);
  void Reschedule(SessionState& session);
  void Forget(SessionState& session);
  static BootTime NextCheck(const SessionState& session);
  static BootTime NextKeep(const SessionState& session);

  boost::asio::steady_timer timer_;
  Action keep_;
  Action give_up_;
  Action report_;
  std::weak_ptr<void> guard_;
  SessionSchedule sessions_;  // a check may be early, because Answered() does not move it
  BootTime armed_for_ = BootTime::max();
};

}  // namespace internal
}  // namespace quorate
