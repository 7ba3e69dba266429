// Carries out the faults of the calls that the relays see.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/testing/faults/call_log.h"
#include "client/testing/faults/calls.h"
#include "client/testing/faults/fault.h"
#include "client/testing/faults/holders.h"
#include "client/testing/faults/late_writes.h"
#include "client/testing/faults/shapes.h"
#include "client/testing/faults/slow_clock.h"
#include "client/testing/faults/staleness.h"

namespace quorate::testing::internal {

// A call in progress. Relays use only its functions.
struct ActiveCall {
  std::shared_ptr<CallRecord> record;  // null if the call is exempt, or no run has begun
  std::optional<Fault> fault{};
  Clock::time_point sent{};
  bool writes_keys = false;
  Mishap mishap{};
  bool breaks_at_once = false;
  bool is_stopped = false;       // as in CallRecord
  std::function<void()> wait{};  // follows the delay of the mishap
  std::function<void()> kill{};

  bool Has(FaultKind kind) const { return fault && fault->kind == kind; }
  bool NeverReachesTheClient() const { return breaks_at_once; }
  bool IsSlow() const { return mishap.delay.count() > 0; }
  bool IsHeld() const { return wait != nullptr || IsSlow(); }
  bool IsReplyHeld() const { return mishap.reply_delay.count() > 0; }
  bool IsReplyCut() const { return mishap.cuts_reply; }
  ImitatedError error() const { return mishap.error; }
};

// A relay takes the same steps for each request and each event of a watch, whatever its fault:
//
//   1. It calls one of the Begin functions, which wait at most for the execution of a late write.
//   2. If NeverReachesTheClient(), it breaks the client's connection, but not the node's.
//   3. It calls AwaitDelivery(). That blocks only if IsHeld(), and other calls must then go on.
//   4. It passes the message on if the result is true, and otherwise fails the call: it
//      sends error(), or else breaks the connection.
//   5. It calls AwaitReply() before it passes a reply on. That blocks only if IsReplyHeld().
//
// Thread-safe. Until Start(), it passes every call on.
class Injector {
 public:
  // The calls of a client with this name get no faults, and every later read includes its writes.
  static constexpr std::string_view kExemptClient = "quorate-fixture";

  // Returns a function that kills the worker behind a connection, or null if there is no worker.
  using FindWorker = std::function<std::function<void()>(std::uint16_t source_port)>;

  // The options must bypass the relays.
  explicit Injector(const Options& cluster) : cluster_(cluster) {}

  // No read is older than this moment. Crashes need `kill`, which a relay's thread calls between a
  // write and its reply. The program must not run on after it has returned.
  void Start(FaultPlan plan, std::function<void()> kill = {}, FindWorker find_worker = {});
  // Ends all waits, for good.
  void Stop();
  RunRecord Record() const;
  void SetLoseNextReply(bool lose);
  // For how long faults have kept the program waiting so far. That time is no hang.
  Clock::duration HeldTime() const;

  bool AwaitDelivery(ActiveCall& call);
  void AwaitReply(const ActiveCall& call);
  // Records that the client has left before the answer.
  void NoteLost(const ActiveCall& call);

  // True if a native client has tried to take a lock or to campaign with this key.
  bool IsNativeLock(const std::string& key) const;
  ActiveCall BeginWrite(const WriteCall& write);
  // Returns false if the relay must fail the call instead of replying.
  bool EndWrite(const ActiveCall& call, const WriteCall& write, const WriteOutcome& outcome);

  // If it returns a state, the relay must read as of that.
  std::optional<PastState> BeginRead(const ReadCall& read, int endpoint, ActiveCall& call);
  void SetResult(const ActiveCall& call, Answer answer);
  // Later weak reads at this endpoint are older than `index` only as Staleness allows.
  void OnServed(int endpoint, std::uint64_t index) { staleness_.RaiseFloor(endpoint, index); }
  bool treats_strong_reads_as_weak() const;

  // For the request that starts or resumes a watch.
  ActiveCall BeginWatch(const CallText& text);
  // For changes that a watch is about to deliver. Its confirmation must have been passed on.
  ActiveCall BeginWatchEvent(const CallText& text, Answer changes);
  // Records a message of a watch that gets no fault, unless its status is kNone.
  void Note(const CallText& text, Answer answer);
  // A node serves native and HTTP watches from memory even after a compaction. Their relays imitate
  // one that has forgotten the changes up to this index, which is usually 0.
  std::uint64_t CompactedThrough(const CallText& watch) const;

 private:
  struct Pause {
    std::vector<Holder> holders;
    CallText call;
    std::set<std::string> stopped_connections{};  // empty unless it stops the sender
    bool has_expired = false;
    bool is_over = false;
  };

  // These need the mutex.
  ActiveCall Add(CallKind kind, const CallText& text, bool is_minor);
  void Offer(const std::vector<FaultKind>& kinds, ActiveCall& call, bool to_seeds = true);
  void OfferPauses(const WriteCall& write, const std::vector<Holder>& of_sender,
                   const std::vector<Holder>& holders, bool to_seeds, ActiveCall& call);
  bool FitsPause(const Holder& holder);
  void OfferPause(Candidate candidate, Pause pause, bool to_seeds, ActiveCall& call);
  bool HoldIfStopped(const CallText& text, ActiveCall& call);
  void HoldDuringPause(const WriteCall& write, ActiveCall& call);
  void OfferCrashes(const std::function<void()>& kill_worker, ActiveCall& call);
  std::optional<std::uint32_t> ChooseVersion(bool would_go_back, ActiveCall& call);
  void Prepare(ActiveCall& call);
  void BeginOutage(const Mishap& mishap);
  void ExcuseWaitOf(Clock::duration time);

  bool IsExempt(const CallText& text) const;
  template <typename Update>
  void UpdateRecord(const ActiveCall& call, const Update& update);
  void RunPause(Pause& pause, const Fault& fault);
  void AwaitSuccessor();
  void AwaitLaterWrites(std::uint32_t variant);
  void ExcuseAbandonedLocks();
  void AfterMissedChanges(FaultKind kind, const CallText& text);
  void CompactHistory();
  bool Sleep(Clock::duration time);

  Client cluster_;
  Staleness staleness_{cluster_};
  Holders holders_{cluster_};
  SlowClock slow_clock_{cluster_};
  LateWrites late_writes_;

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  CallLog log_;
  std::function<void()> kill_;
  FindWorker find_worker_;
  bool started_ = false;
  bool stopped_ = false;
  bool lose_next_reply_ = false;
  std::list<Pause> pauses_;
  std::set<std::string> native_locks_;
  std::uint64_t ended_writes_ = 0;
  Clock::time_point outage_ends_;
  ImitatedError error_in_outage_ = ImitatedError::kNone;
  std::map<FaultKind, Clock::time_point> stale_until_;
  std::map<std::pair<std::string, std::string>, Clock::time_point>
      watch_lags_;  // by client and key
  std::optional<Site> breaks_again_;
  std::map<std::string, std::uint64_t> compacted_through_;
  Clock::duration excused_{};  // includes the time up to `excused_until_`
  Clock::time_point excused_until_;
};

}  // namespace quorate::testing::internal
