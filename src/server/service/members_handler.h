// Lists and changes the cluster's members, and freezes or thaws the cluster. A change that is
// already in effect succeeds, so a client that got no reply can retry at any later leader. Once
// started, a change continues even if the request's deadline passes.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "client/common/validation.h"
#include "client/proto/frame.h"
#include "client/proto/wire.pb.h"
#include "raft/membership.h"
#include "raft/types.h"
#include "src/server/protocol/request.h"

namespace quorate::server {

class Authorizer;
class Replica;
class RequestTracker;
class Responder;

// For the event loop's thread. service.h describes the contract of all handlers.
class MembersHandler {
 public:
  struct Deps {
    Replica& replica;
    const Authorizer& authorizer;
    const std::map<raft::NodeId, std::string>& addresses;  // known client addresses of members
    const std::map<raft::NodeId, std::string>& http_urls;
    RequestTracker& requests;
    Responder& responder;
    std::function<wire::NodeStatus()> status;
  };
  explicit MembersHandler(Deps deps) : deps_(std::move(deps)) {}

  void Handle(const wire::Frame& frame, Request request);
  // Starts waiting changes and replies to finished ones. Call it after each pass of the replica.
  void OnPass();

 private:
  struct Change {
    std::uint64_t ticket = 0;
    std::vector<raft::MemberChange> changes{};
    bool force = false;
    bool proposed = false;
  };

  // Returns true if the request is finished.
  bool Advance(Change& change);
  Validation<wire::Error> Propose(const Change& change);
  void Reply(const Request& request) const;

  const Deps deps_;
  std::vector<Change> waiting_;
};

}  // namespace quorate::server
