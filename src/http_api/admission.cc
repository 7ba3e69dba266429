// Decides when a request to /v1/ is served, and through which of its user's clients.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "client/types/level.h"
#include "src/http_api/routes.h"

namespace quorate::http_api {
namespace {

// Parsed JSON is up to ten times as large as its text, but only a few long values fill a large
// body.
constexpr std::size_t kMaxParsedJsonBytes = 2 << 20;

bool IsPlainStrongRead(const Parameters& parameters) {
  const Level level = parameters.level();
  return internal::AlwaysNeedsQuorum(level) && !level.token && level.on_unmet == OnUnmet::kWait &&
         parameters.sla.empty() && parameters.node == 0;
}

CallPlan PlanOf(const Route& route, const Exchange& exchange) {
  const std::size_t bytes = exchange.request.body.size() + exchange.request.target.size();
  const RouteHandler handler = route.handler;
  if (handler == Watch || handler == KeepLease) return {};
  if (route.method == "GET") {
    const QuorumUse quorum = QuorumUseOf(internal::KindOf(exchange.parameters.read));
    const bool scans = handler == GetKeys && exchange.parameters.keys.empty();
    const std::size_t subject = std::hash<std::string_view>()(exchange.request.target);
    const Lane lane = scans ? Lane::kScan : Lane::kLookup;
    return {quorum == QuorumUse::kNever ? Lane::kLocal : lane,
            {scans ? kScanWeight : bytes, true, subject},
            IsPlainStrongRead(exchange.parameters)};
  }
  const bool returns_values = handler == ExecuteTransaction || exchange.parameters.return_previous;
  const bool plain = !returns_values && handler != DeleteKeys && handler != RevokeLease;
  const Lane lane = plain ? Lane::kSmall : Lane::kUpdate;
  return {bytes <= kMaxSmallWeight ? lane : Lane::kBulk,
          {.weight = bytes, .returns_values = returns_values, .writes = true}};
}

std::size_t BytesOfCopies(const Route& route, const HttpRequest& request) {
  const std::size_t body = request.body.size();
  return kRequestCopies * body + (route.takes_json ? std::min(10 * body, kMaxParsedJsonBytes) : 0);
}

// The last sixteenth of the streams is kept for the users that have few.
bool HasStreamShare(const Exchange& exchange, const HttpLoad& load) {
  const std::size_t free = load.stream_limit - std::min(load.stream_limit, load.streams);
  return exchange.request.usage->user.empty() || free >= load.stream_limit / 16 ||
         *exchange.user_client->event_streams <= free;
}

void RejectAtLimit(const Exchange& exchange, HttpLoad& load, HttpLoad::Limit limit,
                   const std::string& reason) {
  load.CountRejection(limit);
  exchange.respond(OverloadedReply(reason));
}

void ServeInTurn(const Route& route, Exchange& exchange, Admission admission) {
  exchange.respond.Hold(std::move(admission.turn));
  exchange.user_client = exchange.user_client->For(admission.lane);
  if (admission.confirmed) {
    exchange.parameters.read = AtLeast(admission.confirmed->position());
    exchange.parameters.node = admission.confirmed->certificate.node;
    exchange.respond.Hold(std::move(admission.confirmed));
  }
  Serve(route, exchange);
}

// A request waits for half of its deadline at most. With less time left, a write would often end
// with an unknown outcome.
void WaitForTurn(const Route& route, Exchange exchange, const CallPlan& plan, HttpLoad& load) {
  using std::chrono::milliseconds;
  const milliseconds requested = exchange.parameters.deadline;
  const milliseconds timeout = requested.count() != 0 ? requested : Options().timeout;
  const auto arrived = FairQueue::Clock::now();
  const HttpRequest& request = exchange.request;
  const Lanes& lanes = exchange.lanes;
  lanes.Wait(request.sender(), plan, arrived + timeout / 2,
             [&route, exchange = std::move(exchange), &load, arrived,
              timeout](std::optional<Admission> admission) mutable {
               const auto waited =
                   std::chrono::floor<milliseconds>(FairQueue::Clock::now() - arrived);
               if (!admission || waited > timeout / 2) {
                 return RejectAtLimit(exchange, load, HttpLoad::Limit::kRequests,
                                      "the request waited too long behind others of its kind. "
                                      "Send fewer at once, or use a longer deadline");
               }
               exchange.parameters.deadline = timeout - waited;
               ServeInTurn(route, exchange, *std::move(admission));
             });
}

}  // namespace

void AdmitAndServe(const Route& route, Exchange exchange, HttpLoad& load) {
  if (route.handler == Watch && !HasStreamShare(exchange, load)) {
    return RejectAtLimit(exchange, load, HttpLoad::Limit::kStreams,
                         "this user has most of the event streams of this node "
                         "(--max-http-streams). Use another node");
  }
  memory::Charge copies(exchange.request.account);
  if (!copies.TryResize(BytesOfCopies(route, exchange.request))) {
    return RejectAtLimit(exchange, load, HttpLoad::Limit::kMemory,
                         "this node has no memory for the request (--memory). Retry later");
  }
  exchange.respond.Hold(std::move(copies));
  const CallPlan plan = PlanOf(route, exchange);
  if (auto admission = exchange.lanes.TryStart(exchange.request.sender(), plan)) {
    return ServeInTurn(route, exchange, *std::move(admission));
  }
  WaitForTurn(route, std::move(exchange), plan, load);
}

}  // namespace quorate::http_api
