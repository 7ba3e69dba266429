#include "client/call/cancellation.h"

#include <utility>

#include "client/call/stop_signal.h"
#include "client/common/fork.h"

namespace quorate {

namespace {

// `state` is a copy, because a stop callback may destroy the Cancellation.
void CancelState(const std::shared_ptr<Cancellation::State> state) {
  std::stop_source source(std::nostopstate);
  {
    const ForkGuard fork_guard;
    const std::lock_guard lock(state->mutex);
    if (std::exchange(state->cancelled, true)) return;
    source = state->source;
  }
  for (auto& [client, calls] : state->subscribers) client->Cancel({state, &calls});
  source.request_stop();
}

}  // namespace

Cancellation::Cancellation(const std::stop_token& token) {
  if (token.stop_possible()) *this = internal::CancelledByAny({token});
}

Cancellation Cancellation::Make() {
  Cancellation made;
  made.state_ = std::make_shared<State>();
  return made;
}

void Cancellation::Cancel() const {
  if (state_ != nullptr) CancelState(state_);
}

std::stop_token Cancellation::stop_token() const {
  if (state_ == nullptr) return {};
  const ForkGuard fork_guard;
  const std::lock_guard lock(state_->mutex);
  if (state_->cancelled) return internal::StoppedToken();
  if (!state_->source.stop_possible()) state_->source = std::stop_source();
  return state_->source.get_token();
}

// Adding and removing a trigger locks the token's state, which a forked child may need.
Cancellation internal::CancelledByAny(std::initializer_list<std::stop_token> tokens) {
  const Cancellation made = Cancellation::Make();
  const ForkGuard fork_guard;
  for (const std::stop_token& token : tokens) {
    made.state()->triggers.emplace_front(token, Cancellation::State::Trigger{made.state()});
  }
  return made;
}

Cancellation::State::~State() {
  if (triggers.empty()) return;
  const ForkGuard fork_guard;
  triggers.clear();
}

void Cancellation::State::Trigger::operator()() const {
  if (auto alive = state.lock()) CancelState(std::move(alive));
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
