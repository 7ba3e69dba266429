#include "src/server/service/request_dispatcher.h"

#include <algorithm>
#include <format>
#include <utility>

#include "src/server/clients/client_connection.h"
#include "src/server/net/loop.h"
#include "src/server/protocol/errors.h"
#include "src/server/service/components.h"
#include "src/server/util/clock.h"
#include "src/server/util/stall_meter.h"

namespace quorate::server {
namespace {

// The limit on a client's unread replies while its account has no room for more.
constexpr std::size_t kScarceOutputBytes = 4 << 10;
// A client that sends its first request later than this has not waited with it during the stall.
constexpr raft::Duration kMaxHandshakeAfterStall = std::chrono::seconds(1);

}  // namespace

// The Authorizer rejects a request if the permissions are outdated. They are usually current a
// moment later, so each connection waits for that once.
void RequestDispatcher::Receive(ClientConnection& client, const wire::Frame& frame) {
  if (frame.type == wire::FrameType::kPing) return AnswerPing(client, frame);
  if (!components_.authorizer.IsStale(client.user)) {
    client.has_waited = false;
    return Dispatch(client, frame);
  }
  const bool is_diagnostic =
      frame.type == wire::FrameType::kStatus || frame.type == wire::FrameType::kMembers;
  if (is_diagnostic || client.has_waited || components_.requests.stopping()) {
    return Dispatch(client, frame);
  }
  DispatchAfterCatchUp(client, frame);
}

void RequestDispatcher::AnswerPing(ClientConnection& client, const wire::Frame& frame) {
  const std::shared_ptr<ClientConnection> shared = client.shared_from_this();
  wire::AppendFrame(client.connection->Output(), wire::FrameType::kPing, wire::kFlagReply,
                    frame.request_id, components_.hello.HandlePing(), std::string_view());
  PauseIfUnread(*shared);
}

void RequestDispatcher::DispatchAfterCatchUp(ClientConnection& client, const wire::Frame& frame) {
  client.catching_up = true;
  client.has_waited = true;
  client.connection->PauseReading();
  components_.catch_up.Then([this, shared = client.shared_from_this(), held = frame,
                             header = std::string(frame.header), body = std::string(frame.body),
                             charge = std::make_shared<memory::Charge>(
                                 client.memory, frame.total_bytes)](bool /*caught_up*/) mutable {
    shared->catching_up = false;
    held.header = header;
    held.body = body;
    if (shared->connection) Dispatch(*shared, held);
    if (shared->connection) shared->connection->ResumeReading();
  });
}

Request RequestDispatcher::NewRequest(std::shared_ptr<Client> client,
                                      const wire::Frame& frame) const {
  Request request;
  request.client = std::move(client);
  request.frame_id = frame.request_id;
  request.type = frame.type;
  request.operation = &OperationOf(frame.type);
  request.received = BootTime();
  request.deadline = request.received + limits_.default_deadline;
  request.bytes = frame.total_bytes;
  // The callers of a gateway must not delay each other.
  if (frame.type == wire::FrameType::kWrite && !request.client->is_gateway) {
    request.run = request.client->runs.Join(frame.flags);
  }
  return request;
}

// Returns for how long a request that is read `now` may have waited because of a stall. The first
// pass that reads from a connection takes what has arrived meanwhile, and its later requests were
// sent afterwards. A connection that was opened during the stall needs its handshakes first.
raft::Duration RequestDispatcher::UnreadTime(ClientConnection& client, raft::Time now) const {
  const Stall& stall = stalls_.LatestAt(now);
  if (now >= stall.ended + kMaxHandshakeAfterStall) return {};
  const bool is_in_backlog = stall.HasBacklogAt(now) || (client.connected_at >= stall.began &&
                                                         stall.HasBacklogAt(client.connected_at));
  if (!is_in_backlog) return {};
  if (std::exchange(client.stall_ended, stall.ended) != stall.ended) {
    client.pass_after_stall = loop_.pass();
  }
  if (client.pass_after_stall != loop_.pass()) return {};
  return std::min(now, stall.ended + Stall::kBacklogTime) - stall.began;
}

void RequestDispatcher::RejectForMemory(ClientConnection& client, const wire::Frame& frame) {
  Request request = NewRequest(client.shared_from_this(), frame);
  if (frame.type == wire::FrameType::kWrite) request.level = Level::kCommit;
  components_.responder.RejectForMemory(request);
  if (client.connection) PauseIfUnread(client);
}

void RequestDispatcher::Dispatch(ClientConnection& client, const wire::Frame& frame) {
  // A handler may remove the client.
  const std::shared_ptr<ClientConnection> shared = client.shared_from_this();
  Request request = NewRequest(shared, frame);
  request.stages[Stage::kStall] = UnreadTime(client, request.received);
  switch (frame.type) {
    case wire::FrameType::kWrite:
      components_.write.Handle(frame, std::move(request));
      break;
    case wire::FrameType::kGet:
      components_.get.Handle(frame, std::move(request));
      break;
    case wire::FrameType::kMultiGet:
      components_.multi_get.Handle(frame, std::move(request));
      break;
    case wire::FrameType::kScan:
      components_.scan.Handle(frame, std::move(request));
      break;
    case wire::FrameType::kHistory:
      components_.history.Handle(frame, std::move(request));
      break;
    case wire::FrameType::kLeases:
      components_.leases.Handle(frame, std::move(request));
      break;
    case wire::FrameType::kStatus:
      components_.status.Handle(frame, std::move(request));
      break;
    case wire::FrameType::kObserve:
      components_.observe.Handle(frame, std::move(request));
      break;
    case wire::FrameType::kSnapshot:
      components_.snapshot.Handle(frame, std::move(request));
      break;
    case wire::FrameType::kSnapshotRead:
      components_.snapshot.HandleRead(frame, std::move(request));
      break;
    case wire::FrameType::kMembers:
      components_.members.Handle(frame, std::move(request));
      break;
    case wire::FrameType::kLead:
      components_.leader_transfer.Handle(frame, std::move(request));
      break;
    case wire::FrameType::kWatch:
      components_.watch.Handle(frame, std::move(request));
      break;
    case wire::FrameType::kAccess:
      components_.access.Handle(frame, std::move(request));
      break;
    default:
      components_.responder.Reject(
          request, MakeError(wire::UNSUPPORTED, std::format("unknown frame type {}",
                                                            static_cast<unsigned>(frame.type))));
  }
  if (shared->connection) PauseIfUnread(*shared);
}

// Backpressure: the node stops reading from a client that does not read its replies.
void RequestDispatcher::PauseIfUnread(const ClientConnection& client) const {
  const std::size_t scarce = std::min(kScarceOutputBytes, limits_.pause_output_bytes);
  if (client.connection->unsent_bytes() <= scarce) return;
  const std::size_t limit =
      client.memory->AskForBuffer(scarce) ? limits_.pause_output_bytes : scarce;
  if (client.connection->unsent_bytes() <= limit) return;
  client.connection->FlushNow();
  if (client.connection->unsent_bytes() > limit) client.connection->PauseReading();
}

}  // namespace quorate::server
