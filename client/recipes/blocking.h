// Runs a call or a composed operation, and makes the calling thread wait for its result.
#pragma once

#include <boost/asio/io_context.hpp>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "client/call/call.h"
#include "client/common/code_pin.h"
#include "client/common/timed_wait.h"
#include "client/core/core.h"
#include "client/recipes/composed_operation.h"

namespace quorate::internal {

// A call ends by its deadline. If it has not ended this much later, the loop is not running.
inline constexpr std::chrono::milliseconds kLoopGrace{10'000};

// Hands a value to the waiting thread. It must be shared, because the value may arrive after that
// thread has given up.
template <typename T>
struct Waiting {
  std::mutex mutex;
  std::condition_variable arrived;
  std::optional<T> value;

  void Set(T result) {
    const std::lock_guard lock(mutex);
    value.emplace(std::move(result));
    arrived.notify_one();
  }

  // Returns nothing if the value has not arrived within `time`.
  std::optional<T> Take(std::chrono::milliseconds time) {
    std::unique_lock lock(mutex);
    WaitFor(arrived, lock, time, [this] { return value.has_value(); });
    std::optional<T> taken = std::move(value);
    lock.unlock();
    CodePin::SetIfRequested();  // The call may have looked up a member's name.
    return taken;
  }
};

// Throws std::logic_error on the loop's own thread, which would wait for itself.
void RefuseOnLoop(boost::asio::io_context& loop);
Error LoopNotRunningError(bool has_effect);

template <typename T>
Result<T> Wait(boost::asio::io_context& loop, const std::shared_ptr<Core>& core, CallPtr call) {
  if (!core->inherited()) RefuseOnLoop(loop);
  const auto timeout = core->MaxTimeFor(*call);
  const bool has_effect = call->has_effect();
  auto waiting = std::make_shared<Waiting<Result<T>>>();
  Submit(core, std::move(call),
         Handler<T>([waiting](Result<T>&& result) { waiting->Set(std::move(result)); }));
  if (auto result = waiting->Take(timeout + kLoopGrace)) return *std::move(result);
  return std::unexpected(LoopNotRunningError(has_effect));
}

// Waits for the call, and then runs its handler on this thread. That does not count as a callback.
void WaitAndHandle(boost::asio::io_context& loop, const std::shared_ptr<Core>& core, CallPtr call);

// The operation's steps run on this thread, so they may make blocking calls of their own.
template <typename T>
Result<T> Wait(boost::asio::io_context& loop, const std::shared_ptr<Core>& core,
               const ComposedOperationPtr<T>& operation) {
  CallPtr next;
  std::optional<Result<T>> ended;
  operation->Run([&next](CallPtr call) { next = std::move(call); },
                 [&ended](Result<T> result) { ended.emplace(std::move(result)); });
  while (!ended) WaitAndHandle(loop, core, std::exchange(next, nullptr));
  return *std::move(ended);
}

}  // namespace quorate::internal
