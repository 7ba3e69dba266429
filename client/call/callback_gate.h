// Ends a subscription's callbacks from any thread. docs/reference/cpp-api.md#lifetime has the rule.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "client/common/fork.h"
#include "quorate/handler.h"

namespace quorate::internal {

enum class WaitLimit : std::uint8_t { kOneSecond, kNone };

// Thread-safe. The gate has no mutex, because a forked child could inherit it in the locked state.
class CallbackGate {
 public:
  // Counts as a running callback while it exists. The callback may run only if this is true.
  class Entry {
   public:
    explicit Entry(CallbackGate& gate) : gate_(gate) {
      gate_.generation_ = gate_.forks_.generation();
      gate_.waits_before_entry_.store(waits_begun_, std::memory_order_relaxed);
      gate_.in_callback_.store(CallbackScope::active, std::memory_order_relaxed);
      ++gate_.running_;
    }
    ~Entry() { --gate_.running_; }
    Entry(const Entry&) = delete;
    Entry& operator=(const Entry&) = delete;

    explicit operator bool() const { return !gate_.closed(); }

   private:
    CallbackGate& gate_;
    const CallbackScope scope_;
  };

  bool closed() const { return closed_; }
  // Admits no further callback.
  void Close() { closed_ = true; }
  // Waits for a callback that is running in this process. Returns at once inside any callback,
  // because two callbacks could wait for each other.
  void Wait(WaitLimit limit) const;
  void CloseAndWait(WaitLimit limit) {
    Close();
    Wait(limit);
  }

 private:
  // Each side writes one of these before it reads the other, which needs sequential consistency.
  std::atomic<int> running_ = 0;
  std::atomic<bool> closed_ = false;
  const ForkCounter forks_;
  std::atomic<std::uint32_t> generation_ = 0;  // of the process that entered last
  // CallbackScope::active() of the copy of the library that entered last. A program and its plugins
  // may each contain a copy, and each copy knows only the callbacks that it has started.
  std::atomic<bool (*)()> in_callback_ = CallbackScope::active;
  // The waits of all gates are numbered, which orders them with callbacks without a clock.
  static inline std::atomic<std::uint64_t> waits_begun_ = 0;
  std::atomic<std::uint64_t> waits_before_entry_ = 0;
};

using CallbackGatePtr = std::shared_ptr<CallbackGate>;

// Makes `callback` return R() without running once the gate is closed. An empty one stays empty.
template <typename R, typename... Args>
void AddGate(std::function<R(Args...)>& callback, const CallbackGatePtr& gate) {
  if (!callback) return;
  callback = [gate, inner = std::move(callback)](Args... args) {
    const CallbackGate::Entry entry(*gate);
    return entry ? inner(std::forward<Args>(args)...) : R();
  };
}

// Returns the pointer for a public handle, whose last copy calls `state->CloseAndWait()`. It has
// its own count, so the library's references to the state do not postpone that call.
template <typename State>
std::shared_ptr<State> MakeHandle(const std::shared_ptr<State>& state) {
  return {state.get(), [state](State* /*same*/) { state->CloseAndWait(WaitLimit::kOneSecond); }};
}

}  // namespace quorate::internal
