// Handles the first frame of a connection: checks the protocol version and the cluster id, and
// describes this node and the members to the client. Later changes of the members are announced in
// the same message. Pings get a shorter description.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "client/common/validation.h"
#include "client/proto/frame.h"
#include "client/proto/wire.pb.h"
#include "raft/types.h"
#include "src/server/protocol/request.h"

namespace quorate::server {

class Replica;
class RequestTracker;
class Responder;
struct ServiceLimits;

// For the event loop's thread. service.h describes the contract of all handlers.
class HelloHandler {
 public:
  struct Deps {
    const Replica& replica;
    const ServiceLimits& limits;
    const std::map<raft::NodeId, std::string>& addresses;  // known client addresses of members
    const RequestTracker& requests;
    const Responder& responder;
  };
  explicit HelloHandler(const Deps& deps) : deps_(deps) {}

  // Parses the frame into `request`. Unlike other handlers, it returns the reply. The caller sends
  // it, and closes the connection if it is an error.
  wire::HelloReply Handle(const wire::Frame& frame, Client& client, wire::HelloRequest& request);
  // Replaces the members in `reply` with the current ones.
  void DescribeMembers(wire::HelloReply& reply) const;
  // Returns a notice if the members, their addresses or their common feature version have changed
  // since the last call.
  std::optional<wire::HelloReply> TakeMemberNotice();
  wire::PingReply HandlePing() const;

 private:
  Validation<wire::Error> ParseHello(const wire::Frame& frame, wire::HelloRequest& request) const;
  Validation<wire::Error> ValidateHello(const wire::HelloRequest& request) const;
  void DescribeNode(wire::HelloReply& reply) const;
  // The client address of each member, or an empty string if it is not known yet.
  std::map<raft::NodeId, std::string> MemberAddresses() const;

  const Deps deps_;
  std::map<raft::NodeId, std::string> announced_;
  std::uint32_t announced_feature_version_ = 0;
};

}  // namespace quorate::server
