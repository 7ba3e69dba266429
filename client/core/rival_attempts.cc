#include "client/core/rival_attempts.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "client/core/explain.h"
#include "client/net/connection.h"
#include "client/types/errors.h"

namespace quorate::internal {

namespace {

RivalAttempt TakeCurrentAttempt(Call& call) {
  const RivalAttempt current{.node = call.route.last_node,
                             .connection = call.in_flight() ? &call.connection() : nullptr,
                             .sent = call.attempt,
                             .explained = std::exchange(call.read.open_attempt, 0)};
  call.SetUnrouted();
  return current;
}

void MakeCurrentAttempt(Call& call, const RivalAttempt& attempt) {
  call.route.last_node = attempt.node;
  call.attempt = attempt.sent;
  call.read.open_attempt = attempt.explained;
  if (attempt.connection != nullptr) call.SetInFlight(*attempt.connection);
}

}  // namespace

void SetAttemptAside(Call& call) {
  const RivalAttempt current = TakeCurrentAttempt(call);
  if (current.connection != nullptr) call.route.race->rivals.push_back(current);
}

void TurnToAttemptAt(Call& call, const Connection& connection) {
  std::vector<RivalAttempt>& rivals = call.route.race->rivals;
  const auto found = std::ranges::find(rivals, &connection, &RivalAttempt::connection);
  if (found == rivals.end()) return;
  const RivalAttempt rival = *found;
  rivals.erase(found);
  SetAttemptAside(call);
  MakeCurrentAttempt(call, rival);
}

void ResumeRival(Call& call) {
  TurnToAttemptAt(call, *call.route.race->rivals.back().connection);
}

void AbandonRivals(Call& call, ErrorCode code, std::string_view detail) {
  if (!HasRivals(call)) return;
  const RivalAttempt current = TakeCurrentAttempt(call);
  for (const RivalAttempt& rival : std::exchange(call.route.race->rivals, {})) {
    MakeCurrentAttempt(call, rival);
    RecordAttemptEnd(call, code, detail);
    if (call.trace != nullptr) {
      const Error error = MakeError(code, ErrorClass::kNotExecuted, std::string(detail));
      call.trace->RecordRefusal(rival.node->id, error);
    }
    rival.connection->Abandon(call);
  }
  MakeCurrentAttempt(call, current);
}

}  // namespace quorate::internal
