// Builds the errors for calls that no node has served.
#pragma once

#include <chrono>
#include <string>

#include "client/call/call.h"
#include "client/net/node_table.h"

namespace quorate::internal {

// The warning for an unanswered call that may have had an effect.
std::string DescribeUnknownOutcome(const Call& call);

// The error of a call that was not sent because of `trouble`.
Error TroubleError(const Breakage& trouble, std::string detail);

// No node can be dialled.
Error NoUsableNodeError(const NodeTable& nodes);

// Every node has been asked once without success.
Error NoAnswerError(const Call& call, const NodeTable& nodes);

// The node that holds a scan's cursor cannot be asked any more.
Error CursorLostError(std::string cause);

// The connection broke after a write was sent that must not be repeated.
Error WriteLostError(const Node& node, const Breakage& breakage);

// Such a write is unanswered at a former leader, and a later write of its keys must not wait
// longer.
Error WriteGivenUpError(const Node& node);

// The time of an SLA step has passed, and the read falls back to the next step.
Error SlaStepTimeoutError(const Call& call);

// The deadline of the call, or of its last SLA step, has passed. `default_timeout` is
// Options::timeout.
Error DeadlineError(const Call& call, const NodeTable& nodes,
                    std::chrono::milliseconds default_timeout);
// A sentence to append if the call was redirected to a leader that cannot be dialled, or nothing.
std::string RouteAdvice(const Call& call, const NodeTable& nodes);

// Runs the handler of a call that cannot reach a loop.
[[gnu::cold]] void FailUnsubmitted(Call& call, Error error);

Error ClosedBeforeReplyError(bool maybe_applied);

// Calls the handler, whatever the type of its result.
[[gnu::cold]] void DeliverError(AnyHandler& handler, Error error);

}  // namespace quorate::internal
