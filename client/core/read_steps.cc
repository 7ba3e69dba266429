#include "client/core/read_steps.h"

#include <algorithm>
#include <utility>

#include "client/common/situation.h"
#include "client/types/level.h"
#include "client/types/seen.h"

namespace quorate::internal {

namespace {

// Raises the level's token to what the client has seen. A token of another incarnation stays as the
// caller gave it, so that the node reports the divergence.
void ApplySessionGuarantees(ReadProgress& read) {
  read.level_name = LevelName(KindOf(read.level));
  read.implicit_token = read.checks_restore = false;
  if (!read.seen() || read.level.as_of) return;
  Token& token = read.level.token ? *read.level.token : read.level.token.emplace();
  read.implicit_token = !token;
  if (!token || SameHistory(token, read.seen())) token = Later(token, read.seen());
}

// The step ends after its own time, or at the call's deadline if that is earlier.
void StartSlaStep(Call& call, TimePoint now) {
  const Rung& step = call.read.sla->current();
  call.read.level = step.level;
  ApplySessionGuarantees(call.read);
  CallTimes& times = call.times;
  times.step_deadline = times.deadline;
  if (step.within.count() > 0) {
    times.step_deadline = std::min(times.deadline, now + std::min(step.within, kMaxTimeout));
  }
}

}  // namespace

void StartFirstReadStep(Call& call, TimePoint now) {
  if (call.read.sla != nullptr) return StartSlaStep(call, now);
  if (!call.continues_scan()) ApplySessionGuarantees(call.read);
}

void StartNextReadStep(Call& call, Error miss, TimePoint now) {
  QUORATE_CLIENT_SITUATION("client-sla-fallback");
  miss.attempts = call.route.attempts;
  SlaProgress& sla = *call.read.sla;
  sla.misses.push_back({.rung = sla.at, .error = std::move(miss)});
  ++sla.at;
  call.route.silence = {};
  call.route.refusal.reset();
  StartSlaStep(call, now);
}

}  // namespace quorate::internal
