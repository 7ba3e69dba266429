#include "client/call/session_share.h"

#include <utility>

#include "client/call/call.h"
#include "client/call/session.h"

namespace quorate::internal {

Session ShareSession(const Session& session, SessionShare::CleanUp clean_up,
                     Callback<void()> on_lost) {
  SessionState& shared = *StateOf(session);
  auto state = std::make_shared<SessionState>(
      shared.client, shared.id, shared.incarnation,
      SessionOptions{.ttl = shared.options.ttl, .on_lost = std::move(on_lost)});
  state->share = std::make_unique<SessionShare>(shared.shared_from_this(), std::move(clean_up));
  return SessionState::Handle(std::move(state), shared.loop.lock(), StateOf(session));
}

void UseSession(Call& call, const std::shared_ptr<SessionState>& state) {
  const bool is_share = state != nullptr && state->share != nullptr;
  call.write.session = is_share ? state->share->session : state;
  if (is_share) call.write.share = state;
}

}  // namespace quorate::internal
