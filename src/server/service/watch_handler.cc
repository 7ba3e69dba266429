#include "src/server/service/watch_handler.h"

#include <algorithm>
#include <chrono>
#include <format>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/proto/limits.h"
#include "src/node/replica.h"
#include "src/server/auth/authorizer.h"
#include "src/server/protocol/errors.h"
#include "src/server/protocol/reply_body.h"
#include "src/server/reads/read_executor.h"
#include "src/server/rpc/request_tracker.h"
#include "src/server/rpc/responder.h"
#include "src/server/util/clock.h"
#include "storage/state/access/access_control.h"
#include "storage/state/counting_state.h"
#include "storage/state/state_machine.h"
#include "storage/state/watch/change_log.h"
#include "storage/state/watch/watch_page.h"
#include "storage/state/work.h"

namespace quorate::server {
namespace {

constexpr std::size_t kMaxWatches = 250'000;
// A connection may have this many, as far as memory allows, even if others have reached the limit.
constexpr std::size_t kWatchesDespiteLimit = 10'000;
// A watch's deadline only limits how long it is held. A page from history rows gets this much time.
constexpr raft::Duration kHistoryReadTime = std::chrono::seconds(10);
// A watch that has queued for an expensive page this long after its deadline gets an empty one. Its
// client would soon give up on the request, and pages for such requests would crowd out all others.
constexpr raft::Duration kMaxQueueDelay = std::chrono::seconds(1);
// Building a page of this size takes a small part of a batch.
constexpr std::size_t kSmallWatchPageBytes = 64 << 10;
// The Lookup::DiskCost() of a page from history rows.
constexpr std::size_t kHistoryPageCost = 64;
// The allowance for the changes of one entry. Expiry and the steps of a delete stay within it.
constexpr std::size_t kAllowedEntryChanges = storage::kMaxStepKeys;

static_assert(storage::EncodedPage::kHeadroom >= ReplyBody::kHeadroom);

Validation<wire::Error> ValidateWatch(const wire::WatchRequest& request) {
  const std::size_t longest = std::max(request.first().size(), request.last().size());
  if (longest > wire::kMaxKeyBytes + 1) {
    return std::unexpected(
        MakeError(wire::TOO_LARGE,
                  std::format("range bounds are limited to {} bytes", wire::kMaxKeyBytes + 1),
                  OverLimit{longest, wire::kMaxKeyBytes + 1}));
  }
  if (!request.last().empty() && request.first() >= request.last()) {
    return std::unexpected(
        MakeError(wire::INVALID, "the range is empty: `first` is not before `last`"));
  }
  return {};
}

// The charge lasts until the watch is answered.
void ChargeWatch(Watch& watch) {
  constexpr std::size_t kIndexBytes = 320;  // in the WatchSet
  const std::size_t bytes = sizeof(Watch) + kIndexBytes + watch.first.size() + watch.last.size();
  watch.memory = memory::Charge(watch.request.client->memory, bytes);
  watch.client_bytes = ScopedCount(watch.request.client->watch_bytes, bytes);
}

storage::WatchedRange WatchedRangeOf(const Watch& watch) {
  return {watch.first, watch.last, watch.previous, watch.partial, watch.allow_split};
}

// `age` tells the client whether this node has a majority. If not, other nodes may yet come back.
wire::Error WatchCompactedError(raft::Index requested, const storage::WatchProgress& progress,
                                std::optional<raft::Duration> age) {
  const char* const limit =
      progress.below_floor ? "the floor of the history is" : "this node only has the changes after";
  wire::Error error = MakeError(
      wire::COMPACTED, progress.below_floor ? wire::CAUSE_BELOW_FLOOR : wire::CAUSE_NONE,
      std::format("the changes after index {} have been compacted, and {} index {}. Read the range "
                  "again, and watch from the index of that read",
                  requested, limit, progress.compacted_through));
  error.set_have(progress.compacted_through);
  error.set_want(requested);
  if (age) {
    error.set_age_us(static_cast<std::uint64_t>(age->count()));
  } else {
    error.set_because(wire::NO_LEADER);
  }
  return error;
}

}  // namespace

// Reads the changes since the watch's `from`. If there are none, the watch is held again. It is
// queued instead if its page is expensive, or if the budget for direct replies is exhausted.
class WatchHandler::ChangesLookup final : public Lookup {
 public:
  // `request` is the watch's own, which has been moved out of it.
  ChangesLookup(WatchHandler& handler, const Request& request, Watch watch, Source source)
      : handler_(handler),
        client_(request.client),
        watch_(std::move(watch)),
        hold_until_(request.deadline),
        source_(source) {
    if (source == Source::kHistory) running_ = handler.behind_.running;
    if (source == Source::kValues) running_ = handler.unread_.running;
  }

  bool IsAllowed(const storage::AccessPolicy& access, const std::string& user) const override {
    using enum storage::Permission;
    return access.Allows(user, watch_.index_only ? kRead : kWatch, watch_.first, watch_.last);
  }

  std::size_t DiskCost() const override { return kHistoryPageCost; }
  bool IsUrgent() const override { return source_ == Source::kValues; }

  bool ReadMemory(const storage::StateMachine& state) override {
    if (UsesDisk(source_)) return false;
    at = state.applied();
    progress_ = {.next = source_ == Source::kNone ? watch_.from : std::max(watch_.from, at.index)};
    started_at_ = BootTime();
    const bool searches = watch_.has_from && watch_.from < progress_.next;
    const bool may_search =
        source_ != Source::kDirect || handler_.budget_.MayReplyDirectly(started_at_);
    if (!searches) return true;
    if (!may_search) {
      queue_ = &handler_.ready_;
      return true;
    }
    SkipForgotten(state.changes());
    const std::size_t allowance = source_ == Source::kLarge ? SIZE_MAX : kAllowedEntryChanges;
    progress_ = handler_.last_page_.Fill(state.changes(), WatchedRangeOf(watch_), watch_.from,
                                         at.index, page_, allowance);
    RecheckCompaction(state.changes());
    work.Read(progress_.scanned, progress_.bytes);
    if (progress_.deferred) queue_ = &handler_.large_;
    if (progress_.compacted_through != 0) queue_ = &handler_.behind_.waiting;
    if (progress_.needs_disk) queue_ = &handler_.unread_.waiting;
    return true;
  }

  void ReadDisk(const std::shared_ptr<const storage::StateMachine>& state) override {
    const std::unique_ptr<storage::StateView> view = state->View();
    at = view->at();
    SkipForgotten(state->changes());
    const auto progress =
        storage::FillDurablePage(state->changes(), storage::CountingState(*view, work),
                                 WatchedRangeOf(watch_), watch_.from, at.index, page_);
    work.lookups += 1 + page_.size().changes;
    if (progress) {
      progress_ = *progress;
      RecheckCompaction(state->changes());
    } else {
      status = std::unexpected(progress.error());
    }
  }
  std::size_t ResultBytes() const override { return progress_.bytes; }
  // The page is read again on the worker. A wait for memory must not keep other watches from there.
  void DropResult() override {
    std::exchange(page_, {});  // an assignment would keep the buffer
    source_ = Source::kHistory;
    queue_ = nullptr;
    running_.reset();
  }

  void Reply(const Request& request, const Read& read, ReadExecutor& reads) override {
    if (queue_ != nullptr) {
      handler_.Enqueue(TakeWatch(request), *queue_);
    } else if (progress_.compacted_through != 0) {
      const auto age = handler_.deps_.replica.reads().AgeAt(at.index, read.judged);
      reads.responder().Reject(request, WatchCompactedError(watch_.from, progress_, age));
    } else if (IsUnchanged() && handler_.deps_.replica.core().apply_stopped()) {
      reads.responder().Reject(request, ApplyStopped(at.index));
    } else if (MustWait()) {
      Wait(request);
    } else {
      SendPage(request, read, reads);
    }
    if (source_ == Source::kDirect) handler_.budget_.OnDirectReply(BootTime() - started_at_);
  }

 private:
  // Advances the watch over forgotten changes if none of them is in its range. Returns false if it
  // stays. The log may be ahead of `at`.
  bool SkipForgotten(const storage::ChangeLog& changes) {
    const raft::Index unchanged = changes.SkipUnchanged(watch_.first, watch_.last, watch_.from);
    if (unchanged == watch_.from) return false;
    watch_.from = std::max(watch_.from, std::min(unchanged, at.index));
    return true;
  }

  // The log may have forgotten further changes during the search.
  void RecheckCompaction(const storage::ChangeLog& changes) {
    if (progress_.compacted_through != 0 && SkipForgotten(changes))
      progress_ = {.next = watch_.from};
  }

  bool IsUnchanged() const { return page_.empty() && progress_.next >= at.index; }

  bool MustWait() const {
    const bool due = watch_.answer_at != 0 && progress_.next >= watch_.answer_at;
    return watch_.has_from && IsUnchanged() && !due && BootTime() < hold_until_;
  }

  Watch TakeWatch(const Request& request) {
    watch_.request = request;
    watch_.request.deadline = hold_until_;
    return std::move(watch_);
  }

  // More entries may have been applied during a disk read, so memory is searched once more.
  void Wait(const Request& request) {
    watch_.from = progress_.next;
    if (UsesDisk(source_)) return handler_.Enqueue(TakeWatch(request), handler_.ready_);
    handler_.Hold(TakeWatch(request));
  }

  // The user may read the current keys, but not the changes.
  void ReduceToFirstIndex() {
    const raft::Index index = page_.first_index();
    page_.Clear();
    page_.Append({.index = index, .key = "", .value = "", .previous = std::nullopt},
                 storage::EncodedPage::Values::kCurrent);
    progress_ = {.next = index};
  }

  void SendPage(const Request& request, const Read& read, ReadExecutor& reads) {
    if (watch_.index_only && !page_.empty()) ReduceToFirstIndex();
    wire::ReplyHeader& header = reads.NewCertifiedHeader(request, read, *this);
    wire::Certificate& certificate = *header.mutable_certificate();
    // The client adds its round-trip time minus waited_us to the age. A leader's confirmation is as
    // old as the request for it, however long it took, so in that case only the time held counts.
    const raft::Duration held = request.received - watch_.since;
    const std::uint64_t waited = certificate.basis() == wire::ANCHOR ? certificate.waited_us() : 0;
    certificate.set_waited_us(waited + static_cast<std::uint64_t>(held.count()));
    wire::WatchPage trailer;
    wire::Token& next = *trailer.mutable_next();
    next.set_cluster_id(handler_.deps_.replica.cluster_id());
    next.set_incarnation(certificate.incarnation());
    next.set_index(progress_.next);
    if (progress_.next == at.index) next.set_term(at.term);
    if (watch_.partial) trailer.set_skipped(watch_.partial->count);
    trailer.set_partial(page_.partial);
    trailer.set_position(progress_.position);
    if (!page_.empty())
      request.client->has_small_watch_pages = ResultBytes() <= kSmallWatchPageBytes;
    ReplyBody body{std::move(page_).Release(), storage::EncodedPage::kHeadroom};
    static_cast<void>(trailer.AppendToString(&body.buffer));
    reads.responder().SendInPlace(request, header, std::move(body));
  }

  WatchHandler& handler_;
  std::shared_ptr<const Client> client_;  // must outlive `watch_`, which counts in it
  Watch watch_;
  raft::Time hold_until_;
  Source source_;
  std::shared_ptr<const bool> running_;  // counts in a DiskQueue
  WatchQueue* queue_ = nullptr;          // where the watch must wait for its turn
  raft::Time started_at_{0};
  storage::EncodedPage page_;
  storage::WatchProgress progress_;
};

void WatchHandler::Handle(const wire::Frame& frame, Request request) {
  wire::WatchRequest watch_request;
  if (!ParseHeader(request, frame, watch_request)) return;
  request.key = KeyPrefix(watch_request.first());
  if (auto valid = ValidateWatch(watch_request); !valid) {
    return deps_.responder.Reject(request, std::move(valid.error()));
  }
  // The state must include the changes that the client saw at other nodes, and belong to the same
  // incarnation.
  ReadNeed need;
  wire::Freshness freshness;
  if (watch_request.has_from()) *freshness.mutable_token() = watch_request.from();
  if (!deps_.reads.Parse(request, freshness, need)) return;
  if (!deps_.requests.Admit(request, watch_request.header())) return;
  const std::size_t count = waiting();
  if (count >= kMaxWatches && request.client->watches >= kWatchesDespiteLimit) {
    return deps_.responder.Reject(
        request,
        MakeError(
            wire::TOO_MANY, wire::CAUSE_WATCH_LIMIT,
            std::format("this node has reached its limit of {} watches. Use another node", count),
            OverLimit{count, kMaxWatches}));
  }
  Watch watch;
  if (auto valid = deps_.authorizer.ValidateWatchQuota(*request.client); !valid) {
    return deps_.responder.Reject(request, std::move(valid.error()));
  }
  watch.client_count = ScopedCount(request.client->watches);
  watch.since = request.received;
  watch.first = std::move(*watch_request.mutable_first());
  watch.last = std::move(*watch_request.mutable_last());
  watch.has_from = watch_request.has_from();
  watch.from = watch_request.from().index();
  watch.previous = watch_request.previous();
  if (watch_request.allow_partial()) {
    watch.partial = {watch.from + 1, watch_request.skip(), watch_request.has_previous(),
                     watch_request.skip_position()};
  }
  watch.allow_split = watch_request.allow_split();
  watch.index_only = watch_request.index_only();
  watch.answer_at = watch_request.answer_at();
  watch.request = std::move(request);
  ChargeWatch(watch);
  StartRead(std::move(watch), need, Source::kDirect);
}

void WatchHandler::StartRead(Watch watch, const ReadNeed& need, Source source) {
  Request request = std::move(watch.request);
  ChangesLookup lookup(*this, request, std::move(watch), source);
  if (UsesDisk(source)) request.deadline = request.received + kHistoryReadTime;
  deps_.reads.Start(std::move(request), need, std::move(lookup));
}

void WatchHandler::Hold(Watch watch) {
  if (deps_.requests.stopping()) return deps_.responder.Reject(watch.request, ShuttingDown());
  held_.Add(std::move(watch));
}

void WatchHandler::Enqueue(Watch watch, WatchQueue& queue) {
  if (deps_.requests.stopping()) return deps_.responder.Reject(watch.request, ShuttingDown());
  queue.Push(std::move(watch));
}

void WatchHandler::ReleaseHeld() {
  while (!held_.empty()) {
    std::vector<Watch> batch;
    held_.TakeExpired(raft::Time::max(), batch);
    for (Watch& watch : batch) ready_.Push(std::move(watch));
  }
}

void WatchHandler::OnPass() {
  if (deps_.replica.core().apply_stopped()) ReleaseHeld();
  const storage::StateMachine& state = deps_.replica.state();
  const raft::Index applied = state.applied().index;
  changed_ = !held_.empty() && applied > held_.matched();
  if (!changed_ && !HasQueued()) return;
  const raft::Time started_at = BootTime();
  if (started_at < budget_.next_batch()) return;
  const raft::Duration used = ThreadCpuTime();
  std::vector<Watch> affected;
  changed_ = changed_ && !held_.Match(state.changes(), applied, affected);
  for (Watch& watch : affected) ready_.Push(std::move(watch));
  ServeBatch(ready_, Source::kBatch);
  ServeBatch(large_, Source::kLarge);
  budget_.OnBatch(BootTime(), ThreadCpuTime() - used, !changed_ && !HasQueued());
}

void WatchHandler::ServeBatch(WatchQueue& queue, Source source) {
  raft::Time now = BootTime();
  for (const raft::Time end = now + WatchBudget::kBatchDuration; !queue.empty() && now < end;) {
    ResumeNext(queue, now, source);
    now = BootTime();
  }
}

raft::Time WatchHandler::NextDeadline() const {
  if (behind_.MayStart() || unread_.MayStart()) return raft::Time(0);
  const bool waiting = changed_ || HasQueued();
  return waiting ? std::min(budget_.next_batch(), held_.NextDeadline()) : held_.NextDeadline();
}

void WatchHandler::OnDeadline(raft::Time now) {
  if (changed_ || HasQueued()) OnPass();
  for (DiskQueue* const queue : {&unread_, &behind_}) {
    for (int i = 0; i < queue->max_running && queue->MayStart(); ++i) {
      ResumeNext(queue->waiting, now, queue->source);
    }
  }
  std::vector<Watch> expired;
  held_.TakeExpired(now, expired);
  for (Watch& watch : expired) Resume(std::move(watch), now, Source::kDirect);
}

void WatchHandler::ResumeNext(WatchQueue& queue, raft::Time now, Source source) {
  Watch watch = queue.Pop();
  const bool overdue = source != Source::kBatch && now > watch.request.deadline + kMaxQueueDelay;
  Resume(std::move(watch), now, overdue ? Source::kNone : source);
}

void WatchHandler::Resume(Watch watch, raft::Time now, Source source) {
  if (!watch.request.client->connection) return;
  watch.request.received = now;
  StartRead(std::move(watch), {}, source);
}

// A node loses most of its change log when it exits. Each watch therefore gets a final reply, so
// that it resumes at another node from the current index and not from its previous reply.
void WatchHandler::Stop() {
  ReleaseHeld();
  while (HasQueued()) {
    Watch watch = (ready_.empty() ? large_ : ready_).Pop();
    watch.request.deadline = BootTime();
    Resume(std::move(watch), BootTime(), Source::kLarge);
  }
  for (WatchQueue* const queue : {&unread_.waiting, &behind_.waiting}) {
    while (!queue->empty()) deps_.responder.Reject(queue->Pop().request, ShuttingDown());
  }
}

}  // namespace quorate::server
