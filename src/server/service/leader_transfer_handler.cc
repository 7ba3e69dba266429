#include "src/server/service/leader_transfer_handler.h"

#include <algorithm>
#include <format>
#include <utility>
#include <variant>

#include "src/node/replica.h"
#include "src/server/leader_transfer/handover.h"
#include "src/server/protocol/errors.h"
#include "src/server/protocol/membership_errors.h"
#include "src/server/rpc/request_tracker.h"
#include "src/server/rpc/responder.h"

namespace quorate::server {

void LeaderTransferHandler::Handle(const wire::Frame& frame, Request request) {
  wire::LeadRequest lead;
  if (!ParseHeader(request, frame, lead)) return;
  request.changes_cluster = true;
  if (!deps_.requests.Admit(request, lead.header())) return;
  Transfer transfer{.ticket = deps_.requests.Track(std::move(request)).ticket,
                    .to = lead.to(),
                    .from = lead.from()};
  if (!Advance(transfer)) waiting_.push_back(transfer);
}

void LeaderTransferHandler::OnPass() {
  std::erase_if(waiting_, [this](Transfer& transfer) { return Advance(transfer); });
}

bool LeaderTransferHandler::Advance(Transfer& transfer) {
  const PendingRequest* pending = deps_.requests.Find(transfer.ticket);
  if (pending == nullptr) return true;  // its deadline has passed
  const raft::Raft& core = deps_.replica.core();
  Validation<wire::Error> result;
  if (transfer.successor == raft::kNoNode) result = Start(transfer);
  if (result) {
    const bool in_progress =
        core.leader() == raft::kNoNode || core.transfer_to() == transfer.successor;
    if (in_progress) return false;
    result = ValidateOutcome(transfer);
  }
  if (result) {
    wire::Leadership leadership;
    leadership.set_node_id(core.leader());
    leadership.set_term(core.term());
    deps_.responder.Send(pending->request, deps_.responder.NewHeader(), leadership);
  } else {
    deps_.responder.Reject(pending->request, std::move(result.error()));
  }
  deps_.requests.Release(transfer.ticket);
  return true;
}

Validation<wire::Error> LeaderTransferHandler::Start(Transfer& transfer) {
  const raft::Raft& core = deps_.replica.core();
  if (core.role() != raft::Role::kLeader) {
    return std::unexpected(
        deps_.responder.NotLeaderError("only the leader can transfer leadership"));
  }
  const bool done =
      transfer.to == core.id() || (transfer.from != raft::kNoNode && transfer.from != core.id());
  if (done) {
    transfer.successor = core.id();
    return {};
  }
  if (transfer.to == raft::kNoNode) {
    transfer.successor = TransferToFirst(deps_.replica, deps_.successors());
    if (transfer.successor != raft::kNoNode) return {};
  }
  const auto started = deps_.replica.TransferLeadership(transfer.to);
  if (const auto* rejection = std::get_if<raft::ChangeRejection>(&started)) {
    return std::unexpected(MembershipError(*rejection, core));
  }
  transfer.successor = std::get<raft::NodeId>(started);
  return {};
}

Validation<wire::Error> LeaderTransferHandler::ValidateOutcome(const Transfer& transfer) const {
  const raft::Raft& core = deps_.replica.core();
  const bool wanted = transfer.to == raft::kNoNode || core.leader() == transfer.to;
  if (core.role() != raft::Role::kLeader) {
    if (wanted) return {};
    return std::unexpected(deps_.responder.NotLeaderError(
        std::format("member {} was elected instead", core.leader())));
  }
  if (transfer.successor == core.id()) return {};
  const auto peer = core.progress().find(transfer.successor);
  const raft::Index match = peer == core.progress().end() ? 0 : peer->second.match;
  return std::unexpected(
      MakeError(wire::NOT_NOW,
                std::format("member {} did not take over in time, so member {} remains the leader. "
                            "The target was {} entries behind",
                            transfer.successor, core.id(),
                            core.log().last() - std::min(core.log().last(), match)),
                NotCaughtUp{match, core.log().last()}));
}

}  // namespace quorate::server
