#include "client/call/cancellation.h"

#include <utility>

#include "client/common/fork.h"

namespace quorate {

Cancellation Cancellation::Make() {
  Cancellation made;
  made.state_ = std::make_shared<State>();
  return made;
}

void Cancellation::Cancel() const {
  if (state_ == nullptr) return;
  {
    const ForkGuard fork_guard;
    const std::lock_guard lock(state_->mutex);
    if (std::exchange(state_->cancelled, true)) return;
  }
  const std::shared_ptr<State> state = state_;  // a cancelled call's handler may destroy `this`
  for (auto& [client, calls] : state->subscribers) client->Cancel({state, &calls});
  if (state->on_cancel) state->on_cancel();
}

internal::CallList* Cancellation::State::Subscribe(
    const std::shared_ptr<internal::LoopHandle>& client) {
  const ForkGuard fork_guard;
  const std::lock_guard lock(mutex);
  if (cancelled) return nullptr;
  for (Subscriber& subscriber : subscribers) {
    if (subscriber.client == client) return &subscriber.calls;
  }
  subscribers.emplace_front().client = client;
  return &subscribers.front().calls;
}

}  // namespace quorate
