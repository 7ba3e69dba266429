#include "src/http_api/admission.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "client/call/cancellation.h"
#include "client/types/errors.h"
#include "client/types/level.h"

namespace quorate::http_api {
namespace {

// Parsed JSON is up to ten times as large as its text, but only a few long values fill a large
// body.
constexpr std::size_t kMaxParsedJsonBytes = 2 << 20;
// JSON writes a control character as six bytes.
constexpr std::size_t kJsonExpansion = 6;
// A read stops waiting this long before its deadline, so that it can still be served.
constexpr std::chrono::milliseconds kTimeToRead{250};

std::chrono::milliseconds TimeoutOf(const Parameters& parameters) {
  static const std::chrono::milliseconds kDefault = Options().timeout;
  return parameters.deadline.count() != 0 ? parameters.deadline : kDefault;
}

bool IsPlainStrongRead(const Parameters& parameters) {
  const Level level = parameters.level();
  return internal::AlwaysNeedsQuorum(level) && !level.token && level.on_unmet == OnUnmet::kWait &&
         parameters.sla.empty() && parameters.node == 0;
}

gateway::CallPlan PlanOf(const Route& route, const Exchange& exchange) {
  const std::size_t bytes = exchange.request.body.size() + exchange.request.target.size();
  const RouteHandler handler = route.handler;
  if (handler == Watch || handler == KeepLease) return {};
  if (handler == GetMembers) return {gateway::Lane::kLocal, {.weight = bytes}};
  if (route.method == "GET") {
    const QuorumUse quorum = QuorumUseOf(internal::KindOf(exchange.parameters.read));
    const bool scans = handler == GetKeys && exchange.parameters.keys.empty();
    const std::size_t subject = std::hash<std::string_view>()(exchange.request.target);
    const gateway::Lane lane = scans ? gateway::Lane::kScan : gateway::Lane::kLookup;
    return {quorum == QuorumUse::kNever && exchange.parameters.sla.empty() ? gateway::Lane::kLocal
                                                                           : lane,
            {scans ? gateway::kScanWeight : bytes, true, subject},
            IsPlainStrongRead(exchange.parameters)};
  }
  const bool returns_values = handler == ExecuteTransaction || exchange.parameters.return_previous;
  const bool plain = !returns_values && handler != DeleteKeys && handler != RevokeLease;
  const gateway::Lane lane = plain ? gateway::Lane::kSmall : gateway::Lane::kUpdate;
  return {bytes <= gateway::kMaxSmallWeight ? lane : gateway::Lane::kBulk,
          {.weight = bytes, .returns_values = returns_values, .writes = true}};
}

std::size_t BytesOfCopies(const Route& route, const HttpRequest& request) {
  const std::size_t body = request.body.size();
  return gateway::kRequestCopies * body +
         (route.takes_json ? std::min(10 * body, kMaxParsedJsonBytes) : 0);
}

// The last sixteenth of the streams is kept for the users that have few.
bool HasStreamShare(const Exchange& exchange, const HttpLoad& load) {
  const std::size_t free = load.stream_limit - std::min(load.stream_limit, load.streams.total());
  return exchange.request.usage->user.empty() || free >= load.stream_limit / 16 ||
         exchange.user_client->usage->event_streams <= free;
}

}  // namespace

AdmittedRequest::AdmittedRequest(const Route& route, Exchange exchange, std::string id,
                                 HttpReplyCallback send, HttpLoad& load)
    : Permit(exchange.user_client->loop(), exchange.request),
      route_(route),
      exchange_(std::move(exchange)),
      id_(std::move(id)),
      send_(std::move(send)),
      load_(load),
      timeout_(TimeoutOf(exchange_.parameters)) {}

AdmittedRequest::~AdmittedRequest() {
  if (connection_ != nullptr) exchange_.request.on_abandoned = nullptr;
}

void AdmittedRequest::Start() {
  timer_.Start(load_.call_inbox, route_, exchange_, id_);
  if (route_.method != "GET") exchange_.cancellation = Cancellation::Make();
  if (route_.handler != Watch) exchange_.request.on_abandoned = [this] { OnAbandoned(); };
  if (route_.handler == Watch && !HasStreamShare(exchange_, load_)) {
    return Reject(HttpLoad::Limit::kStreams,
                  "this user has most of the event streams of this node "
                  "(--max-http-streams). Use another node");
  }
  gateway::CallPlan plan = PlanOf(route_, exchange_);
  plan.memory_bytes = BytesOfCopies(route_, exchange_.request);
  plan.expansion = kJsonExpansion;
  if (Admit(exchange_.lanes, plan, [this] { return AfterWait(); })) RunHandler();
}

// A write waits for half of its deadline at most. With less time left, it would often end with an
// unknown outcome.
AdmittedRequest::Clock::time_point AdmittedRequest::WaitDeadline() const {
  const auto half = timeout_ / 2;
  return arrived_ + timeout_ - (plan().demand.writes ? half : std::min(half, kTimeToRead));
}

// Zero would select the client's default.
std::chrono::milliseconds AdmittedRequest::TimeLeft() const {
  const auto passed = std::chrono::floor<std::chrono::milliseconds>(Clock::now() - arrived_);
  return std::max(timeout_ - passed, std::chrono::milliseconds(1));
}

gateway::Permit::Next AdmittedRequest::AfterWait(std::function<void()> again) {
  return [this, self = shared_from_this(), again = std::move(again)] {
    exchange_.parameters.deadline = TimeLeft();
    again ? again() : RunHandler();
  };
}

void AdmittedRequest::OnAbandoned() {
  const auto self = shared_from_this();
  if (route_.method != "GET") internal::StopAttempts(exchange_.cancellation);
  abandoned_ = true;
  if (is_waiting()) EndIfAbandoned();
}

bool AdmittedRequest::EndIfAbandoned() {
  if (!abandoned_) return false;
  Cancel();
  Send(gateway::OverloadedReply("the client left while the request was waiting"));
  return true;
}

void AdmittedRequest::RunHandler() {
  exchange_.user_client = user_client_->For(plan().lane);
  if (const gateway::ReadConfirmer::Proof& proof = confirmed()) {
    exchange_.parameters.read = AtLeast(proof->position());
    exchange_.parameters.node = proof->certificate.node;
  }
  if (plan().demand.returns_values) {
    exchange_.max_result_bytes =
        std::max(exchange_.max_result_bytes, reserved_bytes() / kJsonExpansion);
  }
  exchange_.respond = Responder(shared_from_this());
  Serve(route_, exchange_);
  exchange_.respond = {};
}

void AdmittedRequest::RepeatRead(std::size_t reply_bytes, std::function<void()> again) {
  Repeat(WithMargin(reply_bytes), AfterWait(std::move(again)));
}

void AdmittedRequest::RepeatWrite(std::size_t result_bytes) {
  exchange_.max_result_bytes = WithMargin(result_bytes);
  Repeat(MemoryForResult(exchange_.max_result_bytes), AfterWait());
}

void AdmittedRequest::Reply(HttpReply reply) {
  const gateway::CallWindow::Demand& demand = plan().demand;
  // The result of a write is bounded by Exchange::max_result_bytes, and is sent in any case.
  if (demand.returns_values && !TryReserve(reply.body) && !demand.writes) {
    return RepeatRead(reply.body.size());
  }
  Send(std::move(reply));
}

bool AdmittedRequest::TryReserve(std::string& body) {
  if (Permit::TryReserve(body.capacity())) return true;
  body.shrink_to_fit();
  return Permit::TryReserve(body.size());
}

void AdmittedRequest::Reject(Rejection rejection) {
  switch (rejection) {
    case Rejection::kNoRequestMemory:
      return Reject(HttpLoad::Limit::kMemory,
                    "this node has no memory for the request (--memory). Retry later");
    case Rejection::kNoReplyMemory:
      return Reject(HttpLoad::Limit::kMemory,
                    "this node found no memory for the reply in time (--memory). Retry later, or "
                    "use a longer deadline");
    case Rejection::kNoTurn:
      return Reject(HttpLoad::Limit::kRequests,
                    "the request waited too long behind others of its kind. "
                    "Send fewer at once, or use a longer deadline");
  }
}

void AdmittedRequest::Reject(HttpLoad::Limit limit, const std::string& reason) {
  load_.CountRejection(limit);
  Send(gateway::OverloadedReply(reason));
}

void AdmittedRequest::Send(HttpReply reply) {
  // A failure says nothing about the size of the values.
  const bool failed = reply.status == 429 || reply.status >= 500;
  failed ? LeaveLane() : LeaveLane(reply.body.size());
  reply.reserved = TakeReservation();
  timer_.OnReply(reply);
  const std::shared_ptr<const void> connection = std::move(connection_);
  send_(WithCommonHeaders(std::move(reply), id_));
}

}  // namespace quorate::http_api
