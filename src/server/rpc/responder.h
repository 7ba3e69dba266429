// Sends replies and errors to clients, and records each finished request in the RequestLog.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "client/proto/wire.pb.h"
#include "raft/types.h"
#include "src/server/protocol/request.h"
#include "src/server/protocol/service_limits.h"

namespace quorate::server {

struct Metrics;
class Replica;
class RequestLog;

// For the event loop's thread. The dependencies must outlive it.
class Responder {
 public:
  struct Deps {
    RequestLog& log;
    Metrics& metrics;
    const Replica& replica;
    const std::map<raft::NodeId, std::string>& addresses;  // known client addresses of members
    const ServiceLimits& limits;
  };
  explicit Responder(const Deps& deps) : deps_(deps) {}

  // Returns an empty header. Every call reuses the same object, to avoid allocations.
  wire::ReplyHeader& NewHeader();
  // If the client has no room for a large body, a read is rejected instead. A write has already
  // been executed, so its connection is closed.
  void Send(const Request& request, const wire::ReplyHeader& header, std::string_view body = {});
  void Send(const Request& request, const wire::ReplyHeader& header,
            const google::protobuf::MessageLite& body);
  void Reject(const Request& request, wire::Error error) {
    Reject(request, std::move(error), NewHeader());
  }
  // `header` carries further fields of the reply, such as a certificate.
  void Reject(const Request& request, wire::Error error, wire::ReplyHeader& header);
  void RejectForMemory(const Request& request);

  // Whether a large reply may be sent. If not, the request has been rejected or the client has
  // disconnected.
  bool AdmitLargeReply(const Request& request);
  // Returns an empty hint if no leader is known.
  wire::Hint LeaderHint() const;
  // Returns NOT_LEADER with a hint, or NO_LEADER. `what` explains why the request needs the leader.
  wire::Error NotLeaderError(const std::string& what) const;

 private:
  bool AdmitBody(const Request& request, std::size_t bytes);
  template <typename Body>
  void SendFrame(const Request& request, const wire::ReplyHeader& header, const Body& body);

  const Deps deps_;
  wire::ReplyHeader header_;
};

}  // namespace quorate::server
