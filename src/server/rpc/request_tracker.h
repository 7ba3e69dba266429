// src/server/rpc: the parts of request processing that the handlers in service/ share.
//
//   request_tracker.h   admits requests, tracks those that wait, and enforces deadlines
//   request_memory.h    decides which account pays for a request
//   reply_memory.h      lets a request wait until there is room for its reply
//   responder.h         sends replies and errors
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "src/memory/acquire.h"
#include "src/node/host/renewal.h"
#include "src/node/read/read_path.h"
#include "src/server/auth/fair_share.h"
#include "src/server/protocol/request.h"
#include "src/server/protocol/service_limits.h"
#include "src/server/util/slots.h"

namespace google::protobuf {
class MessageLite;
}
namespace quorate::storage {
struct AccessPolicy;
}
namespace quorate::wire {
class RequestHeader;
}

namespace quorate::server {

class Responder;
class CatchUp;
class Authorizer;
class Lookup;

struct ScheduledWrite {
  std::string command;       // encoded
  ScopedCount client_count;  // counts in Client::scheduled_writes
  Renewal renewal;
  std::shared_ptr<const void> session_sender;  // keeps an ordered session with one sender
  bool deferred = false;                       // at least once
  bool at_gate = false;                        // the NoticeGate holds it
  raft::Index notice = 0;                      // wire::Command::notice
  bool keep_alive = false;                     // IsKeepAlive()
  std::optional<raft::Time> hold_until;        // set by the RenewalBatcher, for the first attempt
  bool grants_lease = false;
  bool paused = false;     // its turn has come, but its client had unread replies or no room
  int stalled_rounds = 0;  // the rounds of expiry that found it waiting for its own client

  bool needs_room = false;   // it must pass the ResultGate, which sets the next two
  ScopedCount promise;       // counts in RequestTracker::promised_bytes()
  ScopedCount result_bound;  // counts in Client::result_bounds
};

struct ReservedReply {
  memory::Charge charge;
  ScopedCount client_bytes;  // counts in Client::reserved_reply_bytes
};

// A wait for the memory of a reply. Its destruction cancels the wait.
class ReplyWait {
 public:
  ReplyWait(memory::Ticket ticket, raft::Time since) : ticket_(std::move(ticket)), since_(since) {}
  ReplyWait(ReplyWait&&) = delete;
  ~ReplyWait() { ticket_.Cancel(); }

  raft::Time since() const { return since_; }

 private:
  memory::Ticket ticket_;
  raft::Time since_;
};

// A request that waits for the replica or the disk. It counts against the limits until it is
// released.
struct PendingRequest {
  // Ends `memory_wait`, if there is one, and records its duration.
  void EndMemoryWait();

  std::uint64_t ticket = 0;  // identifies it in the RequestTracker
  Request request;
  ScopedCount client_bytes;
  ScopedCount client_requests;
  memory::Charge memory;
  FairShare::Reservation share;
  ReservedReply reply;  // ReplyMemory sets these two
  std::unique_ptr<ReplyWait> memory_wait;

  std::unique_ptr<ScheduledWrite> scheduled;  // null if the write bypasses the WriteScheduler
  bool queued = false;        // the write waits there, so no entry in the log can execute it
  ScopedCount client_writes;  // counts in Client::ordered_writes
  bool may_overtake = false;  // Replica::WriteKind::may_overtake
  std::uint64_t session = 0;  // that the write uses or keeps alive
  bool opens_session = false;
  bool deduplicated = false;  // sending the write again returns its first result
  // These two are for auth/redaction.h. `range_first` is the start of a range delete. `readable_at`
  // is the AccessPolicy::index at which the user could read all keys that the write appends to, or
  // 0.
  std::string range_first;
  raft::Index readable_at = 0;

  // The remaining fields are for reads (read_executor.h), and for a snapshot until it is taken.
  Read read;
  bool in_read_path = false;    // the read path enforces the deadline meanwhile
  raft::Time on_disk_since{0};  // when the disk job was queued, or 0 if there is none
  std::shared_ptr<Lookup> lookup;
  std::shared_ptr<const bool> awaited;  // the worker skips the job once this is destroyed
};

// If the frame's header does not parse, closes the connection and returns false.
bool ParseHeader(const Request& request, const wire::Frame& frame,
                 google::protobuf::MessageLite& header);

// Tracks requests between their arrival and their reply. For the event loop's thread. The
// dependencies must outlive it.
class RequestTracker {
 public:
  using Ticket = std::uint64_t;

  RequestTracker(const ServiceLimits& limits, Authorizer& authorizer, CatchUp& catch_up,
                 Responder& responder)
      : limits_(limits), authorizer_(authorizer), catch_up_(catch_up), responder_(responder) {}

  // Sets the deadline and runs the checks common to all requests: shutdown, authorization and
  // limits. If one fails, rejects the request and returns false.
  bool Admit(Request& request, const wire::RequestHeader& header);
  // Rejects a request that `access` does not allow. The error is DENIED once the cluster has
  // confirmed that these permissions are current, and a retryable error otherwise.
  void Deny(const Request& request, const storage::AccessPolicy& access);
  // Stores the request until Release().
  PendingRequest& Track(Request request);
  // Returns null if the request has been answered, for example because its deadline passed.
  PendingRequest* Find(Ticket ticket) { return waiting_.Find(ticket); }
  // Call it once the request has been answered.
  void Release(Ticket ticket) { waiting_.Free(ticket); }

  // The sum of the ResultGate's promises. It is kept here because it must outlive the requests.
  std::size_t& promised_bytes() { return promised_bytes_; }

  // Visits the requests that wait. The visitor may release the one that it is given.
  template <typename Visit>
  void ForEach(const Visit& visit) {
    waiting_.ForEach([&](Ticket /*ticket*/, const PendingRequest& pending) { visit(pending); });
  }
  // Rejects a request other than a read, because its deadline has passed. Release() must follow.
  void RejectExpired(const PendingRequest& pending);

  // Call it once a second. Frees the memory that a past burst of requests has left.
  void Sweep() { waiting_.Shrink(); }

  // Returns the time at which Expire() is due.
  raft::Time NextDeadline() const { return next_expiry_; }
  // Rejects the requests whose deadline has passed. Reads go to `reject_read`, which can give a
  // more detailed error.
  void Expire(raft::Time now, const std::function<void(PendingRequest&)>& reject_read);

  // Stops admitting requests. Admitted requests continue.
  void Stop() { stopping_ = true; }
  bool stopping() const { return stopping_; }
  // Poll it every few milliseconds after Stop(). Returns true once all requests are answered and
  // clients have stopped sending. Closing a connection earlier would leave a write in transit with
  // an unknown outcome.
  bool Drained();
  // Rejects all requests that still wait.
  void Finish();

 private:
  Validation<wire::Error> ValidateInFlight(const Request& request) const;

  const ServiceLimits& limits_;
  Authorizer& authorizer_;
  CatchUp& catch_up_;
  Responder& responder_;
  std::size_t promised_bytes_ = 0;
  Slots<PendingRequest> waiting_;
  bool stopping_ = false;
  bool rejected_since_poll_ = false;  // since the last call of Drained()
  int idle_polls_ = 0;
  raft::Time last_expiry_{0};
  raft::Time next_expiry_ = raft::Time::max();  // when Expire() next scans `waiting_`
};

}  // namespace quorate::server
