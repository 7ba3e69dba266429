// Transfers leadership at an operator's request. The reply names the new leader, or explains why
// the transfer failed. Once started, a transfer continues even if the request's deadline passes.
// Automatic transfers are in src/server/leader_transfer.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "client/common/validation.h"
#include "client/proto/frame.h"
#include "client/proto/wire.pb.h"
#include "raft/types.h"
#include "src/server/protocol/request.h"

namespace quorate::server {

class Replica;
class RequestTracker;
class Responder;

// For the event loop's thread. service.h describes the contract of all handlers.
class LeaderTransferHandler {
 public:
  struct Deps {
    Replica& replica;
    RequestTracker& requests;
    Responder& responder;
    std::function<std::vector<raft::NodeId>()> successors;  // see Service::Deps
  };
  explicit LeaderTransferHandler(Deps deps) : deps_(std::move(deps)) {}

  void Handle(const wire::Frame& frame, Request request);
  // Replies to the transfers that have finished. Call it after each pass of the replica.
  void OnPass();

 private:
  struct Transfer {
    std::uint64_t ticket = 0;
    raft::NodeId to = raft::kNoNode;         // the requested target, if any
    raft::NodeId from = raft::kNoNode;       // if set, transfer only while this node leads
    raft::NodeId successor = raft::kNoNode;  // kNoNode until the transfer has started
  };

  // Returns true if the request is finished.
  bool Advance(Transfer& transfer);
  Validation<wire::Error> Start(Transfer& transfer);
  // Succeeds if the current leader satisfies the request.
  Validation<wire::Error> ValidateOutcome(const Transfer& transfer) const;

  const Deps deps_;
  std::vector<Transfer> waiting_;
};

}  // namespace quorate::server
