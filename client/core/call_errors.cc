#include "client/core/call_errors.h"

#include "client/common/shell_word.h"
#include "client/types/earlier_calls.h"
#include "client/types/errors.h"

namespace quorate::internal {

namespace {

std::string DescribeStepTime(const Call& call) {
  return std::to_string(call.read.sla->current().within.count()) + " ms";
}

// Describes each node, without repeating the explanation that the message begins with.
std::string OtherTroubles(const NodeTable& nodes, const Error& refusal) {
  std::string text = nodes.Troubles();
  if (refusal.detail.empty()) return text;
  const std::string repeated = ": " + refusal.detail;
  for (auto at = text.find(repeated); at != std::string::npos; at = text.find(repeated, at)) {
    text.erase(at, repeated.size());
  }
  return text;
}

}  // namespace

std::string DescribeUnknownOutcome(const Call& call) {
  return call.is_write() ? "the write may have been applied" : "the change may have been made";
}

// Another cluster's nodes will not become this one's.
Error TroubleError(const Breakage& trouble, std::string detail) {
  const bool final = trouble.code == ErrorCode::kWrongCluster;
  Error error = MakeError(trouble.code, final ? ErrorClass::kFinal : ErrorClass::kNotExecuted,
                          std::move(detail));
  error.cause = trouble.cause;
  error.because = trouble.because;
  return error;
}

Error NoUsableNodeError(const NodeTable& nodes) {
  const Breakage& worst = nodes.WorstTrouble();
  const std::string prefix =
      worst.code == ErrorCode::kCannotConnect ? "cannot connect: " : "no usable node: ";
  return TroubleError(worst, prefix + nodes.Troubles());
}

Error NoAnswerError(const Call& call, const NodeTable& nodes) {
  if (call.route.refusal) return *call.route.refusal;
  const Breakage& worst = nodes.WorstTrouble();
  return TroubleError(worst, "no node answered: " + nodes.Troubles());
}

Error CursorLostError(std::string cause) {
  return MakeError(ErrorCode::kCursorExpired, ErrorClass::kFinal,
                   std::move(cause) + ": restart the scan");
}

Error WriteLostError(const Node& node, const Breakage& breakage) {
  return MakeError(ErrorCode::kConnectionLost, ErrorClass::kUnknown,
                   "the connection to " + Name(node) + " (" + node.address +
                       ") was lost before the reply arrived (" + breakage.text +
                       "): the write may have been applied, or may still be. Only a session, "
                       "an idempotency key or a condition makes a retry safe");
}

Error WriteGivenUpError(const Node& node) {
  return MakeError(ErrorCode::kDeadline, ErrorClass::kUnknown,
                   Name(node) +
                       " has not answered and no longer leads, and this client's next write of the "
                       "key could wait no longer: the write may have been applied, or may still "
                       "be. A session or an idempotency key lets it move to the new leader");
}

Error SlaStepTimeoutError(const Call& call) {
  if (call.route.refusal) return *call.route.refusal;
  return MakeError(ErrorCode::kDeadline, ErrorClass::kNotExecuted,
                   "no answer within " + DescribeStepTime(call));
}

Error DeadlineError(const Call& call, const NodeTable& nodes,
                    std::chrono::milliseconds default_timeout) {
  const auto total = call.timeout.count() > 0 ? call.timeout : default_timeout;
  const std::string passed =
      call.times.step_deadline < call.times.deadline
          ? "the last SLA step's timeout of " + DescribeStepTime(call) + " passed"
          : "the deadline of " + std::to_string(total.count()) + " ms passed";
  // The outcome is unknown even if the frame has not left yet. It leaves when the node reads again,
  // and the node counts the deadline from the time of receipt.
  if (call.has_effect() && call.in_flight()) {
    return MakeError(ErrorCode::kDeadline, ErrorClass::kUnknown,
                     passed + " before " + Name(*call.attempt().node) + " answered: " +
                         DescribeUnknownOutcome(call) + ", or may still take effect");
  }
  // A silent node must not hide that the others reject the password.
  const bool denied = !nodes.AnyReady() && nodes.WorstCode() == ErrorCode::kDenied;
  if (nodes.AllRefuse() || denied) {
    Error error = NoUsableNodeError(nodes);
    error.detail += "; " + passed;
    return error;
  }
  // A refused read reports the refusal with its numbers. A write does so only if an operator must
  // act (a full disk or a frozen cluster), because more waiting would not help.
  const Error* refusal = call.route.refusal.get();
  if (refusal != nullptr && (!call.is_write() || NeedsOperator(refusal->code))) {
    Error error = *refusal;
    error.detail += "; " + passed + " while retrying: " + OtherTroubles(nodes, *refusal);
    return error;
  }
  if (call.queued()) {
    return MakeError(ErrorCode::kDeadline, ErrorClass::kNotExecuted,
                     passed + " while the request waited for earlier writes in its session");
  }
  if (call.write.ended_parked) {
    return MakeError(
        ErrorCode::kDeadline, ErrorClass::kNotExecuted,
        passed + " while the write waited for this client's earlier writes of its keys");
  }
  std::string reason = call.in_flight() ? "no answer to the last request" : "not executed";
  if (call.wants_leader() && nodes.leader() == nullptr) reason = "no leader";
  const std::string node_errors = nodes.Troubles();
  if (!node_errors.empty()) reason += ": " + node_errors;
  Error error = MakeError(ErrorCode::kDeadline, ErrorClass::kNotExecuted, passed + "; " + reason);
  if (refusal != nullptr && refusal->code == ErrorCode::kOverloaded) error.because = refusal->code;
  return error;
}

std::string RouteAdvice(const Call& call, const NodeTable& nodes) {
  const Error* refusal = call.route.refusal.get();
  if (refusal == nullptr || refusal->leader.node == 0) return "";
  const Node* leader = nodes.FindId(refusal->leader.node);
  if (leader == nullptr || leader->ready() || leader->dial_failures == 0) return "";
  // A leader that has rejected the handshake is reachable.
  const ErrorCode cause = leader->trouble.code;
  if (cause != ErrorCode::kCannotConnect && cause != ErrorCode::kDeadline) return "";
  return ". If the leader is reachable only through a tunnel or a proxy, use --route " +
         ShellWord(leader->address) + "=HOST:PORT (Options::routes in C++)";
}

void FailUnsubmitted(Call& call, Error error) {
  if (call.write.has_idempotency_key) IncludeEarlierCalls(error);
  std::visit([&error](auto& handler) { handler(std::unexpected(std::move(error))); }, call.handler);
}

Error ClosedBeforeReplyError(bool maybe_applied) {
  return MakeError(ErrorCode::kClosed, maybe_applied ? ErrorClass::kUnknown : ErrorClass::kFinal,
                   "the client was closed before a reply arrived");
}

void DeliverError(AnyHandler& handler, Error error) {
  std::visit([&error](auto& typed) { typed(std::unexpected(std::move(error))); }, handler);
}

}  // namespace quorate::internal
