#include "src/server/rpc/responder.h"

#include <spdlog/fmt/fmt.h>

#include <utility>

#include "src/node/replica.h"
#include "src/server/metrics/metrics.h"
#include "src/server/net/connection.h"
#include "src/server/protocol/errors.h"
#include "src/server/rpc/request_memory.h"
#include "src/server/tracing/request_log.h"
#include "src/server/util/clock.h"

namespace quorate::server {
namespace {

constexpr std::size_t kSmallReplyBytes = 4 << 10;  // is sent even if the account has no room
constexpr raft::Duration kMaxUnreadResultTime{1'000'000};  // while the account has no room

}  // namespace

wire::ReplyHeader& Responder::NewHeader() {
  header_.Clear();
  return header_;
}

void Responder::Send(const Request& request, const wire::ReplyHeader& header,
                     std::string_view body) {
  if (AdmitBody(request, body.size())) SendFrame(request, header, body);
}

void Responder::Send(const Request& request, const wire::ReplyHeader& header,
                     const google::protobuf::MessageLite& body) {
  if (AdmitBody(request, body.ByteSizeLong())) SendFrame(request, header, body);
}

template <typename Body>
void Responder::SendFrame(const Request& request, const wire::ReplyHeader& header,
                          const Body& body) {
  std::size_t bytes = 0;
  if (Connection* connection = request.client->connection.get()) {
    std::string& output = connection->Output();
    bytes = output.size();
    wire::AppendFrame(output, request.type, wire::kFlagReply, request.frame_id, header, body);
    bytes = output.size() - bytes;
    connection->Account();
  }
  deps_.log.Record(request, header.has_error() ? &header.error() : nullptr, bytes);
}

void Responder::Reject(const Request& request, wire::Error error, wire::ReplyHeader& header) {
  deps_.metrics.CountRejection(error);
  *header.mutable_error() = std::move(error);
  Send(request, header);
}

void Responder::RejectForMemory(const Request& request) {
  Reject(request, OutOfMemory(*request.client->memory));
}

bool Responder::AdmitBody(const Request& request, std::size_t bytes) {
  Client& client = *request.client;
  if (bytes <= kSmallReplyBytes || client.connection == nullptr || HasRoomFor(client, bytes))
    return true;
  client.connection->FlushNow();
  if (HasRoomFor(client, bytes)) return true;
  // A scan has moved its cursor. The read executor had reserved the memory for its page.
  if (request.type == wire::FrameType::kScan) return true;
  if (request.type == wire::FrameType::kWrite) {
    // A member's port has other callers. Its further large writes are held back instead.
    if (client.memory->is_gateway()) return true;
    const auto blocked = client.connection->transferring_since();
    const bool idle = blocked && BootTime() - *blocked > kMaxUnreadResultTime;
    if (idle || bytes > client.memory->pool().Available(memory::Port::kNative)) {
      client.Close(OutOfMemory(*client.memory));
    }
    return true;  // the request is recorded in any case
  }
  // An administrative reply is sent if it is the connection's only one.
  if (request.operation->kind == Operation::Kind::kOther &&
      client.connection->queued_bytes() == 0 && client.reserve->HasRoom(bytes)) {
    return true;
  }
  RejectForMemory(request);
  return false;
}

bool Responder::AdmitLargeReply(const Request& request) {
  Connection* connection = request.client->connection.get();
  if (connection == nullptr) return false;
  if (connection->queued_bytes() > deps_.limits.pause_output_bytes) connection->FlushNow();
  const bool in_reserve = request.uses_reserve && connection->queued_bytes() == 0;
  if (!in_reserve && !HasRoomFor(*request.client, 0)) {
    RejectForMemory(request);
    return false;
  }
  const std::size_t queued = connection->queued_bytes();
  if (queued <= deps_.limits.max_output_bytes) return true;
  Reject(request,
         MakeError(wire::OVERLOADED,
                   fmt::format("this client has {} bytes of unread responses, but the limit is {}",
                               queued, deps_.limits.max_output_bytes),
                   OverLimit{queued, deps_.limits.max_output_bytes}));
  return false;
}

wire::Hint Responder::LeaderHint() const {
  wire::Hint hint;
  const raft::NodeId leader = deps_.replica.core().leader();
  if (leader == raft::kNoNode) return hint;
  hint.set_node_id(leader);
  const auto address = deps_.addresses.find(leader);
  if (address != deps_.addresses.end()) hint.set_client_address(address->second);
  return hint;
}

wire::Error Responder::NotLeaderError(const std::string& what) const {
  const wire::Hint leader = LeaderHint();
  const bool known = leader.node_id() != 0 && leader.node_id() != deps_.replica.core().id();
  wire::Error error =
      known
          ? MakeError(wire::NOT_LEADER,
                      fmt::format("{}: the leader is node {}", what, leader.node_id()))
          : MakeError(wire::NO_LEADER, what +
                                           ": no leader is known. An election may be in progress, "
                                           "or a majority of nodes cannot reach each other");
  *error.mutable_leader() = leader;
  return error;
}

}  // namespace quorate::server
