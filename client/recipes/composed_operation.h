// client/recipes: operations that consist of several calls in sequence.
//
// Reading order: composed_operation.h, whole_range.cc (ForEach, ScanAll), next_page.cc,
// delete_all.cc, watch.cc, mirror.cc, update.cc, lock_keys.h, lock_queue.h, lock.cc, lock_shares.h,
// lock_monitor.h, key_follower.h, election.cc, lease_keeper.cc, stop_wait.cc, snapshot.h,
// key_ranges.h, txn_attempt.h, transact.cc. blocking.h runs an operation on the calling thread, and
// operation_report.h shows one to observers as a single call.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "client/call/call.h"
#include "client/call/callback_gate.h"
#include "client/types/errors.h"
#include "quorate/client.h"

namespace quorate::internal {

// The base class of an operation whose result is a T. Each step either submits one call and names
// the method that handles its result, or completes the operation. The same steps therefore serve
// both APIs: they run on the calling thread for blocking calls, and on the client's loop for
// asynchronous ones (except the first step). Only one step runs at a time.
//
// A step calls the application through RunCallback(). If that throws, the operation completes with
// kCallbackFailed, and the exception travels on to the blocking caller or to the code that runs the
// loop. An operation without a caller to report to, such as a Mirror, must continue instead: its
// step catches the exception, records DescribeCurrentException(), calls SubmitStep() and rethrows.
// Callbacks must not run in Start(), under a mutex, or while the operation's state is half updated.
template <typename T>
class ComposedOperation : public std::enable_shared_from_this<ComposedOperation<T>> {
 public:
  // Submits one call, whose handler is the next step.
  using Submitter = std::function<void(CallPtr call)>;

  ComposedOperation() = default;
  ComposedOperation(const ComposedOperation&) = delete;
  ComposedOperation& operator=(const ComposedOperation&) = delete;
  virtual ~ComposedOperation() = default;

  // Precedes Run() in an asynchronous call. `slot` already cancels the calls of all steps, so only
  // an operation that also waits without a call needs it.
  virtual void UseSlot(const Cancellation& /*slot*/) {}
  // A blocking call has no `gate`, because its callbacks cannot outlive it.
  void Run(Submitter submit, Handler<T> done, CallbackGatePtr gate = nullptr) {
    gate_ = std::move(gate);
    submit_ = std::move(submit);
    done_ = std::move(done);
    Start();
  }

 protected:
  // The first step.
  virtual void Start() = 0;
  // Runs once however the operation ends, even after an exception, before the caller's handler.
  virtual void OnComplete(Result<T>& /*result*/) {}

  // Makes all later calls part of `group`, including those of inner operations.
  void JoinGroup(std::shared_ptr<CallGroup> group) {
    submit_ = [submit = std::move(submit_), group = std::move(group)](CallPtr call) {
      call->group = group;
      submit(std::move(call));
    };
  }
  // Must be the last action of a step, because `next` may run at once on another thread.
  template <typename Reply, typename Derived>
  void SubmitStep(CallPtr call, void (Derived::*next)(Result<Reply>)) {
    auto self = std::static_pointer_cast<Derived>(this->shared_from_this());
    call->handler = Handler<Reply>([self = std::move(self), next](Result<Reply> reply) {
      ComposedOperation& operation = *self;
      operation.RunStep([&] { ((*self).*next)(std::move(reply)); });
    });
    step_finished_ = true;
    submit_(std::move(call));
  }
  // Runs another operation as one step.
  template <typename Reply, typename Derived>
  void SubmitStep(const ComposedOperationPtr<Reply>& inner, void (Derived::*next)(Result<Reply>)) {
    auto self = std::static_pointer_cast<Derived>(this->shared_from_this());
    step_finished_ = true;
    auto done = [self = std::move(self), next](Result<Reply> reply) {
      ComposedOperation& operation = *self;
      operation.RunStep([&] { ((*self).*next)(std::move(reply)); });
    };
    inner->Run(submit_, std::move(done), gate_);
  }
  // Skips `callback` and returns false if the client is closed. The step may then continue with
  // another call, which fails, but it must not report success.
  template <typename Function>
  bool RunCallback(const Function& callback) {
    std::optional<CallbackGate::Entry> entry;
    if (gate_ != nullptr && !entry.emplace(*gate_)) return false;
    callback();
    return true;
  }
  static Error ClosedError() {
    return MakeError(ErrorCode::kClosed, ErrorClass::kFinal, "the client is closed");
  }
  void Complete(Result<T> result) {
    step_finished_ = true;
    OnComplete(result);
    CallWithoutScope(done_, std::move(result));
  }

 private:
  template <typename Step>
  void RunStep(const Step& step) {
    step_finished_ = false;
    try {
      step();
    } catch (...) {
      if (!step_finished_) {
        Complete(std::unexpected(
            MakeError(ErrorCode::kCallbackFailed, ErrorClass::kFinal,
                      "a callback threw an exception: " + DescribeCurrentException())));
      }
      throw;
    }
  }

  bool step_finished_ = false;  // the current step has submitted a call or completed the operation
  CallbackGatePtr gate_;
  Submitter submit_;
  Handler<T> done_;
};

}  // namespace quorate::internal
