// An election is a lock whose value is the leader's. A proclaimed value has its own key, because
// rewriting the lock key would change the fencing token.
#include "quorate/election.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/operations/make_call.h"
#include "client/recipes/calls.h"
#include "client/recipes/composed_operation.h"
#include "client/recipes/key_follower.h"
#include "client/recipes/lock_keys.h"

namespace quorate {
namespace internal {
namespace {

constexpr std::chrono::milliseconds kObserverPollInterval{250};

// Runs one call or operation, and converts its result.
template <typename T, typename Reply, typename Step>
class ConvertedOperation final : public ComposedOperation<T> {
 public:
  ConvertedOperation(Step step, std::function<Result<T>(Reply&)> convert)
      : step_(std::move(step)), convert_(std::move(convert)) {}

 private:
  // An inner operation owns this one, so `step_` must not keep it.
  void Start() override {
    this->SubmitStep(std::exchange(step_, nullptr), &ConvertedOperation::OnReply);
  }
  void OnReply(Result<Reply> reply) {
    if (!reply) return this->Complete(std::unexpected(std::move(reply.error())));
    this->Complete(convert_(*reply));
  }

  Step step_;
  const std::function<Result<T>(Reply&)> convert_;
};

template <typename T, typename Reply, typename Step>
ComposedOperationPtr<T> Converted(Step step, std::function<Result<T>(Reply&)> convert) {
  return std::make_shared<ConvertedOperation<T, Reply, Step>>(std::move(step), std::move(convert));
}

Validation<ErrorPtr> ValidateElectionValue(std::string_view value) {
  if (value.size() <= kMaxElectionValueBytes) return {};
  return TooLarge("a leader's value", value.size(), kMaxElectionValueBytes);
}

std::vector<std::string> ElectionKeys(std::string_view name) {
  return {std::string(name), ProclaimedValueKey(name)};
}

// Only the current leader can write a proclaimed value that is newer than the lock key.
LeaderInfo LeaderOf(std::string_view name, const std::vector<Item>& items) {
  const auto lock = std::ranges::find(items, name, &Item::key);
  if (lock == items.end()) return {};
  const auto newest = std::ranges::max_element(items, {}, &Item::revision);
  return {.found = true, .value = newest->value, .fencing_token = lock->revision};
}

}  // namespace
}  // namespace internal

internal::ComposedOperationPtr<ElectedLeader> AsyncCalls::MakeCampaign(
    std::string_view name, std::string_view value, const ElectionOptions& o) const {
  const auto elect = [](Lock& lock) { return ElectedLeader(std::move(lock)); };
  if (auto valid = internal::ValidateElectionValue(value); !valid) {
    internal::CallPtr rejected = MakeOpenSession({}, {});
    Require(*rejected, std::move(valid));
    return internal::Converted<ElectedLeader, Session>(
        std::move(rejected), [](Session& /*never opened*/) { return ElectedLeader(); });
  }
  const LockOptions options{.wait = o.wait,
                            .ttl = o.ttl,
                            .holder = std::string(value),
                            .on_lost = o.on_lost,
                            .cancellation = o.cancellation,
                            .on_wait = o.on_wait,
                            .node = o.node,
                            .session = o.session};
  return internal::Converted<ElectedLeader, Lock>(MakeAcquireLock(name, options), elect);
}

internal::ComposedOperationPtr<WriteReply> AsyncCalls::MakeProclaim(const ElectedLeader& leader,
                                                                    std::string_view value,
                                                                    const CallOptions& o) {
  const std::shared_ptr<internal::SessionState>& state = StateOf(leader.session());
  const auto shared = state != nullptr && state->share != nullptr ? state : nullptr;
  if (shared != nullptr) shared->share->has_proclaimed = true;
  const Compare held = leader.Held();
  Change put = internal::PutAttached(internal::ProclaimedValueKey(held.key), value);
  internal::CallPtr call =
      MakeExecute({.when = {held}, .then = {std::move(put)}}, {.timeout = o.timeout,
                                                               .session = leader.session(),
                                                               .node = o.node,
                                                               .request_id = o.request_id,
                                                               .cancellation = o.cancellation,
                                                               .traceparent = o.traceparent});
  Require(*call, internal::ValidateElectionValue(value));
  Error deposed = internal::MakeError(ErrorCode::kSessionExpired, ErrorClass::kFinal,
                                      "this candidate is no longer the leader: campaign again");
  deposed.because = ErrorCode::kLockLost;
  if (!leader) Reject(*call, internal::Rejected(deposed));
  return internal::Converted<WriteReply, TransactionReply>(
      std::move(call),
      [deposed, weak = std::weak_ptr(shared)](TransactionReply& reply) -> Result<WriteReply> {
        if (!reply.succeeded) return std::unexpected(deposed);
        if (const auto held_by = weak.lock()) held_by->share->proclaimed_at = reply.write.revision;
        return std::move(reply.write);
      });
}

internal::ComposedOperationPtr<LeaderInfo> AsyncCalls::MakeLeader(std::string_view name,
                                                                  const ReadOptions& o) {
  return internal::Converted<LeaderInfo, MultiGetReply>(
      MakeMultiGet(internal::ElectionKeys(name), o),
      [key = std::string(name)](MultiGetReply& reply) {
        return internal::LeaderOf(key, reply.items);
      });
}

internal::ComposedOperationPtr<LeaderInfo> AsyncCalls::MakeObserveLeader(
    std::string_view name, Callback<bool(const LeaderInfo&)> each, const WatchOptions& o) {
  const auto last = std::make_shared<std::optional<LeaderInfo>>();
  const auto on_items = [key = std::string(name), each = std::move(each),
                         last](const std::vector<Item>& items) {
    const LeaderInfo leader = internal::LeaderOf(key, items);
    return std::exchange(*last, leader) == leader || each(leader);
  };
  const auto on_error = [](const Error& error) { return !internal::IsPermanent(error); };
  return internal::Converted<LeaderInfo, Token>(
      internal::MakeKeyFollower({.keys = internal::ElectionKeys(name),
                                 .watch = o,
                                 .poll_interval = internal::kObserverPollInterval,
                                 .on_items = on_items,
                                 .on_error = on_error}),
      [last](Token& /*position*/) { return last->value_or(LeaderInfo()); });
}

Result<ElectedLeader> Election::Campaign(StringViewArg value, const ElectionOptions& o) const {
  return client_->Campaign(name_, value, o);
}

Result<WriteReply> Election::Proclaim(const ElectedLeader& leader, StringViewArg value,
                                      const CallOptions& o) const {
  return client_->Proclaim(leader, value, o);
}

Result<WriteReply> Election::Resign(const ElectedLeader& leader, const CallOptions& o) const {
  return client_->Resign(leader, o);
}

Result<LeaderInfo> Election::Leader(const ReadOptions& o) const {
  return client_->Leader(name_, o);
}

Result<LeaderInfo> Election::Observe(const Callback<bool(const LeaderInfo&)>& each,
                                     const WatchOptions& o) const {
  return client_->Observe(name_, each, o);
}

}  // namespace quorate
