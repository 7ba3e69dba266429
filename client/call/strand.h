// Runs the handlers of one client one at a time, however many threads run its io_context. "On the
// loop" in this library means on this strand.
//
// asio::strand makes a dispatched function wait behind all posted ones. This strand runs it at once
// unless another thread is inside. On one thread, the order of events is thus the same as without a
// strand: for example, a client that a handler destroys is closed when its destructor returns.
#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <memory>
#include <utility>

namespace quorate::internal {

// Promises that only one thread at a time runs `loop`. Its later strands then skip all locking.
boost::asio::io_context& DeclareSingleThreaded(boost::asio::io_context& loop);

// Thread-safe. Copies refer to the same strand. No method waits for a function that is running.
class Strand {
 public:
  explicit Strand(boost::asio::io_context& loop);

  boost::asio::io_context& loop() const { return *loop_; }
  // For timers and sockets, whose handlers then run on the strand.
  boost::asio::any_io_executor executor() const;
  // If true, this thread is on the strand and may skip Dispatch(). The check takes no lock.
  bool CanRunDirectly() const;

  // Runs the function later. Posted functions keep their order.
  template <typename Function>
  void Post(Function function) const {
    if (state_ == nullptr) return boost::asio::post(*loop_, std::move(function));
    PostTask(state_, MakeTask(std::move(function)));
  }

  // Runs the function at once if this thread runs the loop and the strand is available, and
  // otherwise later. The functions that the loop's threads dispatch keep their order.
  template <typename Function>
  void Dispatch(Function function) const {
    if (!loop_->get_executor().running_in_this_thread()) return Post(std::move(function));
    state_ == nullptr ? function() : RunOrQueue(state_, std::move(function));
  }

 private:
  class State;
  using StatePtr = std::shared_ptr<State>;
  template <bool kNeverBlocks>
  class Executor;

  struct Task {
    virtual ~Task() = default;
    virtual void Run() = 0;
  };
  using TaskPtr = std::unique_ptr<Task>;

  // Tries to occupy the strand until the end of the scope.
  class Turn {
   public:
    explicit Turn(const StatePtr& state);
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;
    ~Turn();

    bool granted() const { return granted_; }

   private:
    StatePtr occupied_;  // null if the turn was denied, or is nested in another one
    bool granted_ = false;
  };

  template <typename Function>
  static TaskPtr MakeTask(Function function) {
    struct FunctionTask final : Task {
      explicit FunctionTask(Function&& from) : run(std::move(from)) {}
      void Run() override { run(); }
      Function run;
    };
    Task* const task = new FunctionTask(std::move(function));  // avoids a unique_ptr type for each
    return TaskPtr(task);
  }

  template <typename Function>
  static void RunOrQueue(const StatePtr& state, Function function) {
    const Turn turn(state);
    turn.granted() ? function() : QueueTask(state, MakeTask(std::move(function)));
  }

  static void PostTask(const StatePtr& state, TaskPtr task);
  static void QueueTask(const StatePtr& state, TaskPtr task);

  boost::asio::io_context* loop_;
  StatePtr state_;  // null on a single-threaded loop
};

}  // namespace quorate::internal
