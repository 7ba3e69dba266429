#include "src/server/rpc/request_tracker.h"

#include <algorithm>
#include <format>
#include <utility>

#include "client/proto/limits.h"
#include "client/proto/wire.pb.h"
#include "src/server/auth/authorizer.h"
#include "src/server/auth/catch_up.h"
#include "src/server/protocol/errors.h"
#include "src/server/rpc/request_memory.h"
#include "src/server/rpc/responder.h"
#include "src/server/util/clock.h"

namespace quorate::server {
namespace {

// Enough for a W3C traceparent, which has 55 bytes.
constexpr std::size_t kMaxTraceBytes = 64;
// While the node has this many requests, each connection may have only a few.
constexpr std::size_t kManyWaiting = 1 << 20;
constexpr std::size_t kFewRequests = 16;
// Further denials are sent without a confirmation, except to clients that hold little.
constexpr std::size_t kMaxWaitingDenials = 16'384;
// The precision of deadlines. The waiting requests are not scanned more often than this.
constexpr raft::Duration kExpirySpacing{5'000};
// This is a count and not a duration, so that a stalled loop first reads the requests that arrived
// during the stall.
constexpr int kIdlePollsUntilDrained = 20;

wire::Error UnknownAtShutdown() {
  wire::Error error = MakeError(
      wire::DEADLINE,
      "this node is shutting down before the outcome is known. The request may still take effect");
  error.set_because(wire::SHUTTING_DOWN);
  return error;
}

// NOT_LEADER is final for a pinned write, so its client may never start another run.
wire::Error ErrorOfStoppedRun(const RunPosition& run, bool is_leader) {
  if (!is_leader || run.RunError().code() != wire::NOT_LEADER) return run.RunError();
  return MakeError(wire::SUPERSEDED,
                   "an earlier write of this connection was rejected before this node became the "
                   "leader, so this one was not executed. Retry");
}

}  // namespace

void PendingRequest::EndMemoryWait() {
  if (memory_wait == nullptr) return;
  request.stages[Stage::kMemory] += BootTime() - memory_wait->since();
  memory_wait.reset();
}

bool ParseHeader(const Request& request, const wire::Frame& frame,
                 google::protobuf::MessageLite& header) {
  if (header.ParseFromArray(frame.header.data(), static_cast<int>(frame.header.size()))) {
    return true;
  }
  request.client->Close(MalformedFrame());
  return false;
}

bool RequestTracker::Admit(Request& request, const wire::RequestHeader& header) {
  const auto reject = [&](wire::Error error) {
    responder_.Reject(request, std::move(error));
    return false;
  };
  if (header.request_id().size() > wire::kMaxRequestIdBytes ||
      header.traceparent().size() > kMaxTraceBytes) {
    return reject(MakeError(wire::INVALID,
                            std::format("request_id and traceparent are limited to {} bytes each",
                                        wire::kMaxRequestIdBytes)));
  }
  request.request_id = header.request_id();
  request.caller = header.caller();
  // The W3C standard treats a malformed traceparent as absent.
  if (!header.traceparent().empty()) ParseTraceparent(header.traceparent(), request.trace);
  if (header.deadline_ms() != 0) {
    const raft::Duration requested = std::chrono::milliseconds(header.deadline_ms());
    const bool slow = request.type == wire::FrameType::kSnapshot ||
                      request.type == wire::FrameType::kSnapshotRead;
    request.deadline = request.received + std::min(requested, slow ? limits_.max_snapshot_deadline
                                                                   : limits_.max_deadline);
    request.outlasts_deadline = requested >= limits_.max_deadline;
  }
  if (stopping_) {
    rejected_since_poll_ = true;
    return reject(ShuttingDown());
  }
  if (request.run.stopped()) return reject(ErrorOfStoppedRun(request.run, authorizer_.is_leader()));
  const auto access = authorizer_.AccessFor(*request.client);
  if (auto authorized = authorizer_.Authorize(request, access.get()); !authorized) {
    const bool needs_leader = request.type == wire::FrameType::kWrite || request.changes_cluster;
    if (authorized.error().code() == wire::NOT_CAUGHT_UP && needs_leader &&
        !authorizer_.is_leader()) {
      return reject(responder_.NotLeaderError("this node is not the leader"));
    }
    if (authorized.error().code() != wire::DENIED) return reject(std::move(authorized.error()));
    Deny(request, *access);
    return false;
  }
  ChargeToUser(*request.client, access.get());
  if (!AskForRoom(*request.client, RequestBytes(request))) {
    request.uses_reserve = MayUseReserve(request, access.get());
    if (!request.uses_reserve && !MayExceedUserShare(request)) {
      return reject(OutOfMemory(*request.client->memory));
    }
  }
  if (auto valid = ValidateInFlight(request); !valid) return reject(std::move(valid.error()));
  return true;
}

Validation<wire::Error> RequestTracker::ValidateInFlight(const Request& request) const {
  const Client& client = *request.client;
  const std::size_t max_requests =
      waiting_.size() < kManyWaiting ? limits_.max_in_flight_requests : kFewRequests;
  if (client.in_flight_bytes + request.bytes <= limits_.max_in_flight_bytes &&
      client.in_flight_requests < max_requests) {
    return {};
  }
  return std::unexpected(
      MakeError(wire::OVERLOADED,
                std::format("{} requests of {} bytes are in flight on this connection, and the "
                            "limits are {} requests and {} bytes. Wait for responses",
                            client.in_flight_requests, client.in_flight_bytes, max_requests,
                            limits_.max_in_flight_bytes),
                OverLimit{client.in_flight_bytes + request.bytes, limits_.max_in_flight_bytes}));
}

void RequestTracker::Deny(const Request& request, const storage::AccessPolicy& access) {
  Client& client = *request.client;
  ChargeToUser(client, &access);
  const bool has_place = catch_up_.waiting() < kMaxWaitingDenials || client.memory->IsSmall(0);
  if (stopping_ || !has_place || !AskForRoom(client, RequestBytes(request))) {
    return responder_.Reject(request, Authorizer::DeniedError(request, access));
  }
  const auto charge = std::make_shared<memory::Charge>(ChargeFor(request));
  catch_up_.Then([this, request, charge, index = access.index,
                  denied = Authorizer::DeniedError(request, access)](bool caught_up) {
    const auto current = authorizer_.AccessFor(*request.client);
    const bool confirmed = caught_up && current != nullptr && current->index == index;
    // A later write in this node's log shows that it led, and so knew the current permissions.
    const bool is_final = confirmed || request.run.passed();
    responder_.Reject(request, is_final ? denied : authorizer_.StalePermissionsError());
  });
}

PendingRequest& RequestTracker::Track(Request request) {
  const auto [ticket, pending] = waiting_.Add();
  // Expire() scans all requests, so short deadlines must not make it run more often.
  next_expiry_ = std::min(next_expiry_, std::max(request.deadline, last_expiry_ + kExpirySpacing));
  pending->ticket = ticket;
  pending->request = std::move(request);
  const std::size_t bytes = pending->request.bytes;
  pending->client_bytes = ScopedCount(pending->request.client->in_flight_bytes, bytes);
  pending->client_requests = ScopedCount(pending->request.client->in_flight_requests);
  pending->memory = ChargeFor(pending->request);
  pending->share = authorizer_.ReserveShare(pending->request);
  return *pending;
}

void RequestTracker::Expire(raft::Time now,
                            const std::function<void(PendingRequest&)>& reject_read) {
  if (now < next_expiry_) return;
  last_expiry_ = now;
  raft::Time next = raft::Time::max();
  waiting_.ForEach([&](Ticket ticket, PendingRequest& pending) {
    if (pending.request.deadline > now) {
      next = std::min(next, pending.request.deadline);
      return;
    }
    if (pending.in_read_path) return;  // the read path enforces the same deadline
    if (pending.memory_wait != nullptr) {
      pending.EndMemoryWait();
      responder_.RejectForMemory(pending.request);
    } else if (pending.request.operation->kind == Operation::Kind::kRead) {
      reject_read(pending);
    } else {
      RejectExpired(pending);
    }
    Release(ticket);
  });
  next_expiry_ = next == raft::Time::max() ? next : std::max(next, now + kExpirySpacing);
}

void RequestTracker::RejectExpired(const PendingRequest& pending) {
  const Request& request = pending.request;
  if (pending.queued && pending.scheduled->at_gate) {
    return responder_.Reject(
        request, MakeError(wire::OVERLOADED,
                           "the deadline passed during the wait that global prefixes need before a "
                           "write, and it was not executed. Use a longer deadline: `quorate global "
                           "list` shows the wait"));
  }
  if (pending.queued) {
    return responder_.Reject(
        request, MakeError(wire::OVERLOADED,
                           "the deadline passed while the write was queued behind writes that read "
                           "or rewrite values, and it was not executed. Send fewer writes at once, "
                           "or use a longer deadline"));
  }
  const char* what = "the deadline passed before the response was ready";
  if (request.type == wire::FrameType::kWrite) {
    what = "the deadline passed before the write was committed; it may still take effect";
  } else if (request.changes_cluster) {
    what = "the deadline passed before the change completed. It may still take effect";
  }
  responder_.Reject(request, MakeError(wire::DEADLINE, what));
}

bool RequestTracker::Drained() {
  const bool busy = waiting_.size() > 0 || std::exchange(rejected_since_poll_, false);
  idle_polls_ = busy ? 0 : idle_polls_ + 1;
  return idle_polls_ > kIdlePollsUntilDrained;
}

void RequestTracker::Finish() {
  waiting_.ForEach([&](Ticket ticket, PendingRequest& pending) {
    const bool proposed = pending.request.type == wire::FrameType::kWrite && !pending.queued;
    const bool outcome_unknown = proposed || pending.request.changes_cluster;
    responder_.Reject(pending.request, outcome_unknown ? UnknownAtShutdown() : ShuttingDown());
    Release(ticket);
  });
}

}  // namespace quorate::server
