#include "src/server/reads/read_executor.h"

#include <algorithm>
#include <array>
#include <format>
#include <span>
#include <utility>

#include "base/assert.h"
#include "client/proto/limits.h"
#include "client/proto/wire.pb.h"
#include "src/node/read/local_read.h"
#include "src/node/recovery/repair.h"
#include "src/node/replica.h"
#include "src/server/auth/authorizer.h"
#include "src/server/metrics/metrics.h"
#include "src/server/net/connection.h"
#include "src/server/net/loop.h"
#include "src/server/protocol/errors.h"
#include "src/server/protocol/read_consistency.h"
#include "src/server/rpc/reply_memory.h"
#include "src/server/rpc/responder.h"
#include "src/server/tracing/blocker_log.h"
#include "src/server/util/clock.h"
#include "storage/state/skip_limit.h"

namespace quorate::server {
namespace {

// The memory that is reserved for each unit of Lookup::DiskCost(). More would admit fewer reads at
// once, and less would repeat more of them.
constexpr std::size_t kReservedBytesPerCost = 32 << 10;
// A repeated read reserves this fraction more, because its result may have grown meanwhile.
constexpr std::size_t kGrowthDivisor = 16;
// A watch may find its page just as its hold ends. Its client waits about this much longer.
constexpr raft::Duration kMinRepeatedWatchTime{1'000'000};
// The limit on records that are prefetched in one pass, so that they stay in the CPU's cache.
constexpr std::size_t kMaxPrefetches = 256;
// Once a pass of the event loop has copied this much, its other gets take turns on the read worker.
constexpr std::uint64_t kMaxBytesPerPass = 4 << 20;

bool CopiesValues(const Request& request) {
  return request.type == wire::FrameType::kGet || request.type == wire::FrameType::kMultiGet;
}

// Returns the level at which the operation serves a read, or nothing if it cannot.
std::optional<LevelKind> ServedKind(const Operation& operation, LevelKind asked) {
  switch (asked) {
    case LevelKind::kStrongLocal:
      return operation.Supports(LevelOf(asked)) ? asked : LevelKind::kStrong;
    case LevelKind::kAsOf:
      return operation.Supports(LevelOf(asked)) ? std::optional(asked) : std::nullopt;
    case LevelKind::kStrong:
    case LevelKind::kBounded:
    case LevelKind::kSession:
    case LevelKind::kEventual:
      break;
  }
  return asked;
}

void RecordReadStages(PendingRequest& pending) {
  pending.request.stages[Stage::kConfirm] = pending.read.waited_confirm;
  pending.request.stages[Stage::kApply] = pending.read.waited_apply;
}

void EndReadStage(PendingRequest& pending, raft::Time now) {
  const raft::Time since = std::exchange(pending.on_disk_since, raft::Time(0));
  if (since != raft::Time(0)) pending.request.stages[Stage::kRead] += now - since;
}

ReadScheduler::Source SourceOf(const PendingRequest& pending) {
  using Kind = ReadScheduler::Kind;
  Kind kind = pending.lookup->SingleKey().empty() ? Kind::kPage : Kind::kKey;
  if (pending.request.type == wire::FrameType::kWatch) kind = Kind::kWatch;
  return {kind, ReadTurnOf(pending.request)};
}

}  // namespace

// Only a running job can exceed its reservation, and only until it ends.
void Lookup::RunJob(const std::shared_ptr<const storage::StateMachine>& state,
                    std::size_t reserved) {
  const raft::Time started = BootTime();
  if (!unfinished) read_at = started;
  const storage::SkipLimit deleted(storage::SkipLimit::kOnlyCount);
  ReadDisk(state);
  // A bad sector can take so long to fail that the request has expired by then.
  if (!status) state->NoteReadError(status.error());
  work.Read(deleted.skipped(), 0);
  result_bytes_ = std::max(result_bytes_, ResultBytes());
  if (status && result_bytes_ > reserved) DropForMemory();
  job_took_ = BootTime() - started;
}

void Lookup::DropForMemory() {
  result_bytes_ = std::max(result_bytes_, ResultBytes());
  dropped_ = true;
  DropResult();
  unfinished = false;
}

bool ReadExecutor::Parse(Request& request, const wire::Freshness& freshness, ReadNeed& need) {
  request.explain = freshness.explain();
  if (auto valid = ParseFreshness(freshness, deps_.replica, need); !valid) {
    deps_.responder.Reject(request, std::move(valid.error()));
    return false;
  }
  const std::optional<LevelKind> kind = ServedKind(*request.operation, KindOf(freshness));
  if (!kind) {
    deps_.responder.Reject(
        request, MakeError(wire::INVALID,
                           "only gets, multi-gets and scans can read as of an index: omit as_of"));
    return false;
  }
  request.level = LevelOf(*kind);
  if (stall_error_ && request.level != Level::kEventual && need.on_unmet != OnUnmet::kServeAnyway) {
    deps_.responder.Reject(request, *stall_error_);
    return false;
  }
  return true;
}

// The clock was read when the request was dequeued, and the state is read after this call. Ages
// count from that moment, so they hold even if the process stalls in between.
bool ReadExecutor::Decide(Read& read, const Request& request) {
  return deps_.replica.DecideRead(read, request.received);
}

void ReadExecutor::TryLocalRead(Read& read, const Request& request, const Lookup& lookup) {
  deps_.replica.TryLocalRead(read, lookup.Spans(), request.received);
}

void ReadExecutor::RepeatAsStrongRead(PendingRequest& pending) {
  Lookup& lookup = *pending.lookup;
  WithdrawLocalRead(pending.read, lookup.locality);
  lookup.DropResult();
  lookup.unfinished = false;
  Decide(pending.read, pending.request) ? OnRead(pending) : SubmitToReadPath(pending);
}

// Returns false if ReadDisk() must continue the read.
bool ReadExecutor::TryReplyFromMemory(const Request& request, const Read& read, Lookup& lookup) {
  if (read.refused()) {
    Reject(request, read);
    return true;
  }
  if (request.client->connection == nullptr) return true;
  if (std::exchange(pass_, deps_.loop.pass()) != deps_.loop.pass()) bytes_in_pass_ = 0;
  if (bytes_in_pass_ >= kMaxBytesPerPass && CopiesValues(request)) return false;
  lookup.read_at = read.judged;
  const bool answered = lookup.ReadMemory(deps_.replica.state());
  bytes_in_pass_ += lookup.work.bytes_read;
  ChargeQuota(*request.client, request.bytes, lookup);
  if (!answered || MustWithdrawLocalRead(read, lookup.locality)) return false;
  if (lookup.status && !deps_.replies.AskForRoom(request, lookup.ResultBytes())) {
    lookup.DropForMemory();
    return false;
  }
  // The connection that uses up the pass waits until this reply is written. Otherwise the rest of
  // its pipeline would go to the read worker, where backpressure does not see the replies.
  if (bytes_in_pass_ >= kMaxBytesPerPass && CopiesValues(request)) {
    request.client->connection->PauseReading();
  }
  if (!lookup.status) {
    RejectUnreadable(request, lookup.status.error());
  } else {
    Reply(request, read, lookup);
  }
  return true;
}

// `paid` is the size of the request, which its admission has counted.
void ReadExecutor::ChargeQuota(const Client& client, std::size_t paid, Lookup& lookup) {
  const std::uint64_t bytes = QuotaBytesOf(std::exchange(lookup.work, {}));
  if (bytes > paid && client.memory->has_user()) deps_.authorizer.Charge(client.user, bytes - paid);
}

bool ReadExecutor::AuthorizeKeys(const Request& request, const Lookup& lookup) {
  const auto access = deps_.authorizer.AccessFor(*request.client);
  if (access == nullptr) return true;
  const Client& client = *request.client;
  if (!Authorizer::HasOutdatedPassword(client, *access) && lookup.IsAllowed(*access, client.user)) {
    return true;
  }
  deps_.requests.Deny(request, *access);
  return false;
}

// Permissions are part of the replicated state and may have changed, so they are checked again
// after the data has been read.
void ReadExecutor::Reply(const Request& request, const Read& read, Lookup& lookup) {
  if (AuthorizeKeys(request, lookup)) lookup.Reply(request, read, *this);
}

PendingRequest& ReadExecutor::Track(Request request, const Read& read) {
  PendingRequest& pending = deps_.requests.Track(std::move(request));
  pending.read = read;
  pending.read.ticket = pending.ticket;
  pending.read.deadline = pending.request.deadline;
  return pending;
}

void ReadExecutor::StartOnDisk(Request request, const Read& read, std::shared_ptr<Lookup> lookup) {
  if (!AuthorizeKeys(request, *lookup)) return;
  PendingRequest& pending = Track(std::move(request), read);
  pending.lookup = std::move(lookup);
  ReadDisk(pending);
}

void ReadExecutor::SubmitToReadPath(PendingRequest& pending) {
  pending.in_read_path = true;
  deps_.replica.WaitForRead(pending.read);
  if (pending.lookup && to_prefetch_.size() < kMaxPrefetches)
    to_prefetch_.push_back(pending.ticket);
}

void ReadExecutor::OnPass() {
  for (auto next = awaiting_place_.begin(); next != awaiting_place_.end();) {
    AssignPlaces((next++)->first);
  }
  if (to_prefetch_.empty()) return;
  std::array<std::string_view, kMaxPrefetches> keys;
  std::size_t count = 0;
  for (const std::uint64_t ticket : to_prefetch_) {
    const PendingRequest* const pending = deps_.requests.Find(ticket);
    const std::string_view key = pending != nullptr ? pending->lookup->SingleKey() : "";
    if (!key.empty()) keys.at(count++) = key;
  }
  to_prefetch_.clear();
  deps_.replica.state().Prefetch(std::span(keys).first(count));
}

void ReadExecutor::OnRead(PendingRequest& pending) {
  RecordReadStages(pending);
  if (!TryReplyFromMemory(pending.request, pending.read, *pending.lookup)) return ReadDisk(pending);
  deps_.requests.Release(pending.ticket);
}

void ReadExecutor::AssignPlaces(const Client* client) {
  const auto line = awaiting_place_.find(client);
  if (line == awaiting_place_.end()) return;
  for (std::deque<std::uint64_t>& tickets = line->second; !tickets.empty(); tickets.pop_front()) {
    PendingRequest* const pending = deps_.requests.Find(tickets.front());
    if (pending == nullptr) continue;  // its deadline has passed
    const Lookup::Place place = pending->lookup->TakePlace(pending->request, deps_.responder);
    if (place == Lookup::Place::kLater) return;
    place == Lookup::Place::kTaken ? ReadDisk(*pending) : deps_.requests.Release(pending->ticket);
  }
  awaiting_place_.erase(line);
}

void ReadExecutor::ReadDisk(PendingRequest& pending) {
  if (MustWithdrawLocalRead(pending.read, pending.lookup->locality)) {
    return RepeatAsStrongRead(pending);
  }
  if (pending.lookup->NeedsPlace()) {
    const Client* const client = pending.request.client.get();
    awaiting_place_[client].push_back(pending.ticket);
    return AssignPlaces(client);
  }
  if (pending.lookup->dropped_ && !ReserveDroppedResult(pending)) return;
  pending.on_disk_since = BootTime();
  if (pending.lookup->IsUrgent() || scheduler_.MayStartAtOnce()) return StartJob(pending);
  const ReadScheduler::Source source = SourceOf(pending);
  if (scheduler_.Admits(source)) return scheduler_.Push(source, pending.ticket);
  const std::size_t waiting = scheduler_.waiting();
  deps_.responder.Reject(
      pending.request,
      MakeError(
          wire::OVERLOADED,
          std::format(
              "{} reads are waiting for this node's disk, which is the limit. Back off and retry",
              waiting),
          OverLimit{waiting, ReadScheduler::kMaxWaiting}));
  deps_.requests.Release(pending.ticket);
}

void ReadExecutor::StartWaitingJobs() {
  while (const std::optional<std::uint64_t> ticket = scheduler_.Pop()) {
    // It is gone if its deadline has passed.
    if (PendingRequest* const pending = deps_.requests.Find(*ticket)) StartJob(*pending);
  }
}

// Returns false if the read waits. It is always repeated on the worker, because OnReadDisk() checks
// its freshness and its permissions again.
bool ReadExecutor::ReserveDroppedResult(PendingRequest& pending) {
  pending.lookup->dropped_ = false;
  if (Request& request = pending.request; request.type == wire::FrameType::kWatch) {
    request.deadline = std::max(request.deadline, request.received + kMinRepeatedWatchTime);
  }
  const std::size_t bytes = pending.lookup->result_bytes_;
  return deps_.replies.Reserve(pending, bytes + bytes / kGrowthDivisor,
                               [this](PendingRequest& granted) { ReadDisk(granted); });
}

// A job runs even without room, because only its result shows how much it needs.
void ReadExecutor::ReserveForJob(PendingRequest& pending) {
  const Request& request = pending.request;
  Lookup& lookup = *pending.lookup;
  if (!lookup.memory_.account()) lookup.memory_ = memory::Charge(request.client->memory);
  if (pending.reply.charge.bytes() > 0) {
    return lookup.memory_.Merge(std::move(pending.reply.charge));
  }
  std::size_t likely = lookup.DiskCost() * kReservedBytesPerCost;
  if (!lookup.SingleKey().empty()) likely = std::max(likely, 2 * request.client->record_bytes);
  likely = std::max(lookup.result_bytes_, std::min(likely, wire::kMaxClientFrameBytes));
  const std::size_t held = lookup.memory_.bytes();
  for (const std::size_t bytes : {likely, ReplyMemory::kSmallBytes, ReplyMemory::kFreeBytes}) {
    if (bytes <= held) return;
    if (deps_.replies.AskForRoom(request, bytes - held)) return lookup.memory_.Resize(bytes);
  }
}

void ReadExecutor::StartJob(PendingRequest& pending) {
  const Request& request = pending.request;
  if (request.client->connection == nullptr) return deps_.requests.Release(pending.ticket);
  ReserveForJob(pending);
  const std::size_t reserved = pending.lookup->memory_.bytes();
  // The limit on the running cost therefore also limits the reserved memory.
  const std::size_t cost = std::max(pending.lookup->DiskCost(), reserved / kReservedBytesPerCost);
  const bool urgent = pending.lookup->IsUrgent();
  if (!urgent) scheduler_.OnStarted(cost);
  pending.awaited = std::make_shared<const bool>(true);
  // The worker only borrows the lookup, so that its counts and references are released on the event
  // loop's thread.
  deps_.loop.RunOn(
      urgent ? WorkerQueue::kUrgent : WorkerQueue::kRead,
      [lookup = pending.lookup.get(), awaited = std::weak_ptr(pending.awaited),
       state = deps_.replica.shared_state(), reserved] {
        if (!awaited.expired()) lookup->RunJob(state, reserved);
      },
      [this, ticket = pending.ticket, lookup = pending.lookup, client = request.client,
       source = SourceOf(pending), paid = request.bytes, cost, urgent] {
        if (!urgent) scheduler_.OnFinished(source, cost, lookup->work);
        ChargeQuota(*client, paid, *lookup);
        if (source.kind == ReadScheduler::Kind::kKey) {
          // The estimate falls by an eighth per get, so it outlasts a few small values.
          client->record_bytes = std::max(lookup->result_bytes_, client->record_bytes / 8 * 7);
        }
        OnReadDisk(ticket, *lookup);
        AssignPlaces(client.get());
        StartWaitingJobs();
      });
}

void ReadExecutor::OnReadDisk(std::uint64_t ticket, Lookup& lookup) {
  // A finished result is sent or discarded at once. Its memory stays reserved until the reply is
  // charged instead.
  lookup.memory_.Resize(lookup.dropped_ ? 0 : lookup.result_bytes_);
  const memory::Charge finished = lookup.unfinished ? memory::Charge() : std::move(lookup.memory_);
  PendingRequest* pending = deps_.requests.Find(ticket);
  if (pending == nullptr) return;  // its deadline has passed
  const Request& request = pending->request;
  pending->reply = {};
  const raft::Time now = BootTime();
  EndReadStage(*pending, now);
  if (!lookup.IsUrgent()) deps_.blockers.Add(request, {.took = lookup.job_took_}, now);
  if (request.deadline <= now) {
    RejectExpired(*pending);
  } else if (!lookup.status) {
    RejectUnreadable(request, lookup.status.error());
  } else if (lookup.dropped_ || lookup.unfinished ||
             MustWithdrawLocalRead(pending->read, lookup.locality)) {
    return ReadDisk(*pending);
  } else if (request.client->connection != nullptr) {
    // The result may have become older than the staleness bound while the worker was reading.
    if (!deps_.replica.DecideAgain(pending->read, lookup.at.index, lookup.read_at)) {
      lookup.DropResult();
      return SubmitToReadPath(*pending);
    }
    if (pending->read.refused()) {
      Reject(request, pending->read);
    } else {
      Reply(request, pending->read, lookup);
    }
  }
  deps_.requests.Release(ticket);
}

wire::ReplyHeader& ReadExecutor::NewCertifiedHeader(const Request& request, const Read& read,
                                                    const Lookup& lookup) {
  const Proof proof = deps_.replica.reads().ProofOf(read, lookup.at.index, lookup.read_at);
  QUORATE_ASSERT(request.level != Level::kStrong || read.decision == Decision::kServedUnmet ||
                     lookup.at.index >= proof.fresh_index,
                 "a strong read is at least as new as its read index");
  wire::ReplyHeader& header = deps_.responder.NewHeader();
  server::FillCertificate(CertifierOf(deps_.replica, read.need), read, proof, lookup.at,
                          *header.mutable_certificate());
  if (request.explain) FillExplanation(deps_.replica, read, *header.mutable_explanation());
  deps_.metrics.ObserveRead(request.level, read.decision);
  if (header.certificate().has_age_us()) deps_.metrics.ObserveAge(request.level, proof.age);
  return header;
}

std::uint64_t ReadExecutor::RemainingTtl(std::uint64_t deadline_us) const {
  return RemainingTtlAt(deadline_us, deps_.replica.ClusterClock());
}

void ReadExecutor::Reject(const Request& request, const Read& read) {
  deps_.metrics.ObserveRead(request.level, Decision::kRefused);
  wire::Error error = ReadError(read);
  if (read.refusal.apply_stopped) BlameCorruption(error);
  if (error.code() == wire::NO_LEADER) *error.mutable_leader() = deps_.responder.LeaderHint();
  if (error.code() == wire::NO_QUORUM) {
    error.mutable_message()->append(" since its election");
    if (last_confirmed_) {
      const raft::Duration ago = BootTime() - *last_confirmed_;
      error.set_age_us(static_cast<std::uint64_t>(ago.count()));
      error.mutable_message()->append(std::format(" for {} ms", ago.count() / 1000));
    }
  }
  wire::ReplyHeader& header = deps_.responder.NewHeader();
  if (request.explain) FillExplanation(deps_.replica, read, *header.mutable_explanation());
  deps_.responder.Reject(request, std::move(error), header);
}

void ReadExecutor::Reject(const Request& request, wire::Error error) {
  deps_.metrics.ObserveRead(request.level, Decision::kRefused);
  deps_.responder.Reject(request, std::move(error));
}

void ReadExecutor::RejectExpired(PendingRequest& pending) {
  EndReadStage(pending, BootTime());
  pending.read.decision = Decision::kRefused;
  pending.read.refusal = {.code = wire::DEADLINE, .here = deps_.replica.state().applied().index};
  Reject(pending.request, pending.read);
}

// Corrupt data is never served. A node whose disk fails a read must not keep running, and perhaps
// leading.
void ReadExecutor::RejectUnreadable(const Request& request, const storage::Error& error) {
  if (error.code == storage::ErrorCode::kExpired) {
    return deps_.responder.Reject(request, MakeError(wire::CURSOR_EXPIRED, error.message));
  }
  const std::string what = "cannot read the database: " + error.message;
  const bool corrupt = error.code == storage::ErrorCode::kCorrupt;
  const raft::Raft& core = deps_.replica.core();
  // The repair may have to wait, and clients do not try another node after INTERNAL. A scan that
  // has returned data cannot move.
  const bool try_another = corrupt && !request.continues_scan &&
                           storage::OthersHoldCopies(core.configuration(), core.id());
  wire::Error rejection = MakeError(try_another ? wire::NOT_CAUGHT_UP : wire::INTERNAL, what);
  if (corrupt) BlameCorruption(rejection);
  deps_.responder.Reject(request, std::move(rejection));
  if (corrupt) deps_.replica.OnCorruptRead(what);
  if (error.code == storage::ErrorCode::kIo) deps_.replica.Fail(what);
}

void ReadExecutor::Sweep() {
  if (const auto confirmed = deps_.replica.core().last_confirmed()) last_confirmed_ = confirmed;
}

}  // namespace quorate::server
