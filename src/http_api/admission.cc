// Decides when a request to /v1/ is served, and through which of its user's clients.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "src/http_api/routes.h"

namespace quorate::http_api {
namespace {

// A transaction is parsed only in its turn. The leader makes callers take turns by its real cost.
constexpr std::size_t kTransactionWeight = 32 << 10;
// Parsed JSON is up to ten times as large as its text, but only a few long values fill a large
// body.
constexpr std::size_t kMaxParsedJsonBytes = 2 << 20;

CallPlan PlanOf(const Route& route, const Exchange& exchange) {
  const std::size_t bytes = exchange.request.body.size() + exchange.request.target.size();
  const RouteHandler handler = route.handler;
  if (handler == Watch || handler == KeepLease) return {};
  if (route.method == "GET") {
    const Level& level = exchange.parameters.read;
    const bool scans = handler == GetKeys && exchange.parameters.keys.empty();
    const std::size_t subject = std::hash<std::string_view>()(exchange.request.target);
    const Lane lane = scans ? Lane::kScan : Lane::kLookup;
    return {level.strong() || level.bounded() ? lane : Lane::kLocal,
            {scans ? kScanWeight : bytes, true, subject}};
  }
  if (handler == DeleteKeys || handler == RevokeLease) return {Lane::kBulk, {kRangeWeight, false}};
  if (handler == ExecuteTransaction) return {Lane::kBulk, {bytes + kTransactionWeight, true}};
  const bool returns_values = exchange.parameters.return_previous;
  const bool small = bytes <= kMaxSmallWeight && !returns_values;
  return {small ? Lane::kSmall : Lane::kBulk, {bytes, returns_values}};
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

void ServeInTurn(const Route& route, Exchange& exchange, Lane lane, FairQueue::Turn turn) {
  exchange.respond.Hold(std::move(turn));
  exchange.user_client = exchange.user_client->For(lane);
  Serve(route, exchange);
}

// A request waits for half of its deadline at most. With less time left, a write would often end
// with an unknown outcome.
void WaitForTurn(const Route& route, Exchange exchange, const CallPlan& plan, FairQueue& queue,
                 HttpLoad& load) {
  using std::chrono::milliseconds;
  const milliseconds requested = exchange.parameters.deadline;
  const milliseconds timeout = requested.count() != 0 ? requested : Options().timeout;
  const auto arrived = FairQueue::Clock::now();
  const HttpRequest& request = exchange.request;
  queue.Wait(request.sender(), plan.demand, arrived + timeout / 2,
             [&route, exchange = std::move(exchange), lane = plan.lane, &load, arrived,
              timeout](std::optional<FairQueue::Turn> turn) mutable {
               const auto waited =
                   std::chrono::floor<milliseconds>(FairQueue::Clock::now() - arrived);
               if (!turn || waited > timeout / 2) {
                 return RejectAtLimit(exchange, load, HttpLoad::Limit::kRequests,
                                      "the request waited too long behind others of its kind. "
                                      "Send fewer at once, or use a longer deadline");
               }
               exchange.parameters.deadline = timeout - waited;
               ServeInTurn(route, exchange, lane, *std::move(turn));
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
  FairQueue* const queue = exchange.lanes.queue(plan.lane);
  if (queue == nullptr) return Serve(route, exchange);
  if (auto turn = queue->TryStart(exchange.request.sender(), plan.demand)) {
    return ServeInTurn(route, exchange, plan.lane, *std::move(turn));
  }
  WaitForTurn(route, std::move(exchange), plan, *queue, load);
}

}  // namespace quorate::http_api
