#include "src/server/rpc/responder.h"

#include <format>
#include <utility>

#include "src/node/replica.h"
#include "src/server/metrics/metrics.h"
#include "src/server/net/connection.h"
#include "src/server/protocol/errors.h"
#include "src/server/protocol/reply_body.h"
#include "src/server/tracing/request_log.h"
#include "src/server/util/clock.h"

namespace quorate::server {

wire::ReplyHeader& Responder::NewHeader() {
  header_.Clear();
  return header_;
}

void Responder::Send(const Request& request, const wire::ReplyHeader& header,
                     std::string_view body) {
  SendFrame(request, header, body);
}

void Responder::Send(const Request& request, const wire::ReplyHeader& header,
                     const google::protobuf::MessageLite& body) {
  SendFrame(request, header, body);
}

void Responder::SendInPlace(const Request& request, const wire::ReplyHeader& header,
                            ReplyBody body) {
  Connection* connection = request.client->connection.get();
  if (connection == nullptr || !connection->Output().empty() ||
      !FrameInPlace(body, request.type, request.frame_id, header)) {
    return Send(request, header, body.view());
  }
  const std::size_t bytes = body.buffer.size();
  connection->Output().swap(body.buffer);
  connection->Account();
  deps_.log.Record(request, header.has_error() ? &header.error() : nullptr, bytes);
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
  // A write whose time is over is not sent again, and so must not hold back the later ones.
  if (request.run && !request.outlasts_deadline && BootTime() >= request.deadline) {
    header.set_deadline_passed(true);
  } else {
    request.run.OnRejected(error);
  }
  *header.mutable_error() = std::move(error);
  Send(request, header);
}

void Responder::RejectForMemory(const Request& request) {
  Reject(request, OutOfMemory(*request.client->memory));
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
                      std::format("{}: the leader is node {}", what, leader.node_id()))
          : MakeError(wire::NO_LEADER, what +
                                           ": no leader is known. An election may be in progress, "
                                           "or a majority of nodes cannot reach each other");
  if (leader.node_id() == deps_.replica.core().id() && deps_.replica.core().apply_stopped()) {
    error.set_message(
        "the leader's database is corrupt, and no other member has taken over. Run `quorate "
        "doctor`");
    BlameCorruption(error);
  }
  *error.mutable_leader() = leader;
  return error;
}

}  // namespace quorate::server
