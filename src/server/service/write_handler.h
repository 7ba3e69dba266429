// Validates, authorizes, schedules and proposes writes, including session commands. A command is
// validated once (protocol/command_validation.h), and enters the log as the client encoded it. The
// node only appends its own fields, such as the user.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "client/proto/frame.h"
#include "client/proto/wire.pb.h"
#include "raft/types.h"
#include "src/server/protocol/request.h"
#include "src/server/rpc/session_tracker.h"
#include "src/server/rpc/write_scheduler.h"
#include "storage/state/history_status.h"

namespace quorate::storage {
struct AccessPolicy;
struct Applied;
}  // namespace quorate::storage

namespace quorate::server {

class Authorizer;
class Replica;
class RequestTracker;
class Responder;
class SessionDirectory;
struct Metrics;
struct PendingRequest;
struct ServiceLimits;
struct WriteResult;

// For the event loop's thread. service.h describes the contract of all handlers.
class WriteHandler {
 public:
  struct Deps {
    Replica& replica;
    Metrics& metrics;
    const ServiceLimits& limits;
    Authorizer& authorizer;
    RequestTracker& requests;
    Responder& responder;
    SessionDirectory& directory;
  };
  explicit WriteHandler(const Deps& deps) : deps_(deps) {}

  void Handle(const wire::Frame& frame, Request request);
  // Replies to a write that the replica has applied or rejected.
  void OnWrite(std::uint64_t ticket, const WriteResult& result);
  // Proposes the queued writes whose turn has come. Call it after each pass of the replica.
  void OnPass();
  // When OnPass() must be called at the latest.
  raft::Time NextDeadline() const { return scheduler_.NextDeadline(); }

 private:
  struct Cost {
    std::uint64_t declared = 0;
    bool trusted = false;  // it omits the keys that the keep-alive of a lease may have to check
  };

  // `access` is null while access control is off.
  void Schedule(PendingRequest& pending, std::string_view encoded,
                const storage::AccessPolicy* access);
  Cost DeclaredCost(const PendingRequest& pending, std::size_t encoded_bytes,
                    const storage::AccessPolicy* access);
  void Account(std::uint64_t ticket, const PendingRequest* pending, const WriteResult& result);
  void UpdateSchedulerTime();
  void ProposeQueued();
  void Propose(const PendingRequest& pending, const wire::Command& command,
               std::string_view encoded);
  void RecordSessionUse(const PendingRequest& pending, const storage::Applied& applied);
  void Reply(const PendingRequest& pending, const storage::Applied& applied);
  bool MayShowLength(const PendingRequest& pending, const storage::Applied& applied) const;
  bool CloseIfRepliesUnread(const Request& request, const storage::Applied& applied);
  wire::Error DiskFullError() const;

  const Deps deps_;
  // These four buffers are reused to avoid allocations.
  wire::Command command_;
  wire::RequestHeader header_;
  wire::ReplyHeader success_header_;
  std::string command_with_user_;
  // This node has proposed a change of users or roles. The Authorizer sees such a change only at
  // the end of the pass, when it reaches the log.
  bool proposed_access_ = false;
  WriteScheduler scheduler_;
  SessionTracker sessions_;
  raft::Index bulk_write_ =
      0;  // the latest write that filled much of a memtable, until it is flushed
  raft::Term leading_term_ = 0;     // as of the last pass, or 0 if this node did not lead
  storage::HistoryStatus history_;  // as of the last pass in which this node led
};

}  // namespace quorate::server
