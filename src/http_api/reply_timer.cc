#include "src/http_api/reply_timer.h"

#include <array>
#include <string_view>
#include <utility>

#include "src/http_api/routes.h"

namespace quorate::http_api {
namespace {

std::string_view NativeOperationOf(RouteHandler handler, const Parameters& parameters) {
  static constexpr auto kNames = std::to_array<std::pair<RouteHandler, std::string_view>>({
      {GetKey, "get"},
      {PutKey, "put"},
      {DeleteKey, "delete"},
      {DeleteKeys, "delete_range"},
      {ExecuteTransaction, "transaction"},
      {GetHistory, "history"},
      {GetVersions, "history"},
      {GrantLease, "grant_lease"},
      {KeepLease, "keep_lease"},
      {RevokeLease, "revoke_lease"},
      {GetLease, "leases"},
      {GetLeases, "leases"},
  });
  for (const auto& [known, name] : kNames) {
    if (known == handler) return name;
  }
  if (handler == GetKeys) return parameters.keys.empty() ? "scan" : "multi_get";
  if (handler != PatchKey) return {};
  if (parameters.append) return "append";
  return parameters.incr ? "increment" : "touch";
}

gateway::CallReport::Outcome OutcomeOfStatus(unsigned status) {
  using enum gateway::CallReport::Outcome;
  if (status == 504) return kTimedOut;
  return status == 429 || status == 503 ? kRejected : kAnswered;
}

}  // namespace

ReplyTimer::~ReplyTimer() {
  if (!timer_.is_active()) return;
  timer_.Stop(gateway::CallTimer::Clock::now());
  timer_.Report();
}

void ReplyTimer::Start(gateway::CallInbox* inbox, const Route& route, const Exchange& exchange,
                       std::string_view request_id) {
  request_ = &exchange.request;
  timer_.Start(inbox, "http", request_id, gateway::CallTimer::Clock::now());
  timer_.SetCaller(*request_->usage, exchange.user_client->accepted_user);
  timer_.SetSubject(NativeOperationOf(route.handler, exchange.parameters), exchange.key);
}

void ReplyTimer::OnReply(const HttpReply& reply) {
  if (!timer_.is_active()) return;
  const bool is_complete = reply.next_chunk == nullptr;
  if (is_complete) timer_.Stop(gateway::CallTimer::Clock::now());
  timer_.SetOutcome(*request_, OutcomeOfStatus(reply.status));
  is_complete ? timer_.Report() : timer_.MarkOpenEnded();
}

}  // namespace quorate::http_api
