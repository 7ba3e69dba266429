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

namespace quorate::server {

struct Metrics;
class Replica;
struct ReplyBody;
class RequestLog;

// For the event loop's thread. The dependencies must outlive it.
class Responder {
 public:
  struct Deps {
    RequestLog& log;
    Metrics& metrics;
    const Replica& replica;
    const std::map<raft::NodeId, std::string>& addresses;  // known client addresses of members
  };
  explicit Responder(const Deps& deps) : deps_(deps) {}

  // Returns an empty header. Every call reuses the same object, to avoid allocations.
  wire::ReplyHeader& NewHeader();
  // Never refuses a reply. The caller has made sure of the room for a large one (reply_memory.h).
  void Send(const Request& request, const wire::ReplyHeader& header, std::string_view body = {});
  void Send(const Request& request, const wire::ReplyHeader& header,
            const google::protobuf::MessageLite& body);
  // Like Send(), but a connection without other output takes over the buffer of a large body.
  void SendInPlace(const Request& request, const wire::ReplyHeader& header, ReplyBody body);
  void Reject(const Request& request, wire::Error error) {
    Reject(request, std::move(error), NewHeader());
  }
  // `header` carries further fields of the reply, such as a certificate.
  void Reject(const Request& request, wire::Error error, wire::ReplyHeader& header);
  void RejectForMemory(const Request& request);

  // Returns an empty hint if no leader is known.
  wire::Hint LeaderHint() const;
  // Returns NOT_LEADER with a hint, or NO_LEADER. `what` explains why the request needs the leader.
  wire::Error NotLeaderError(const std::string& what) const;

 private:
  template <typename Body>
  void SendFrame(const Request& request, const wire::ReplyHeader& header, const Body& body);

  const Deps deps_;
  wire::ReplyHeader header_;
};

}  // namespace quorate::server
