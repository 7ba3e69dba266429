#include "client/call/strand.h"

#include <atomic>
#include <boost/asio/execution.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <thread>

#include "client/common/mutex.h"

namespace quorate::internal {

namespace asio = boost::asio;

// Its presence in an io_context is the promise of DeclareSingleThreaded().
class SingleThreadedMark final : public asio::execution_context::service {
 public:
  static inline asio::execution_context::id id;
  explicit SingleThreadedMark(asio::execution_context& context) : service(context) {}

 private:
  void shutdown() override {}
};

asio::io_context& DeclareSingleThreaded(asio::io_context& loop) {
  asio::use_service<SingleThreadedMark>(static_cast<asio::execution_context&>(loop));
  return loop;
}

// Each posted task has one handler in the loop. The waiting tasks have one handler together, which
// is posted when no thread is inside. Tasks run and are destroyed without the mutex.
class Strand::State : public std::enable_shared_from_this<State> {
 public:
  enum class Entry : std::uint8_t { kEntered, kAlreadyInside, kDenied };

  explicit State(asio::io_context& loop) : loop_(loop) {}

  asio::io_context& loop() const { return loop_; }

  bool CanRunDirectly() const {
    return uncontended_.load(std::memory_order_relaxed) == std::this_thread::get_id();
  }

  Entry TryEnter() {
    const MutexLock lock(mutex_);
    return TryEnterLocked();
  }

  // The waiting tasks do not run here, because the caller may hold the application's mutexes.
  void Leave() {
    {
      const MutexLock lock(mutex_);
      inside_ = {};
      uncontended_.store({}, std::memory_order_relaxed);
      if (waiting_.empty()) return;
    }
    Schedule(&State::RunWaiting);
  }

  void Post(TaskPtr task) {
    {
      const MutexLock lock(mutex_);
      posted_.push_back(std::move(task));
    }
    Schedule(&State::RunPosted);
  }

  void Queue(TaskPtr task) {
    {
      const MutexLock lock(mutex_);
      AddWaiting(std::move(task));
      if (inside_ != std::thread::id() || waiting_.size() > 1) return;
    }
    Schedule(&State::RunWaiting);
  }

 private:
  struct Leaver {
    void operator()(State* state) const { state->Leave(); }
  };
  using LeaveOnExit = std::unique_ptr<State, Leaver>;

  // Tasks own their client and thus this object, so a loop that is destroyed must discard them.
  struct Discarder {
    void operator()(State* state) const { state->Discard(); }
    StatePtr owner;
  };

  void Schedule(void (State::*run)()) {
    std::unique_ptr<State, Discarder> pending(this, Discarder{shared_from_this()});
    asio::post(loop_, [state = std::move(pending), run]() mutable { (state.release()->*run)(); });
  }

  Entry TryEnterLocked() QUORATE_REQUIRES(mutex_) {
    if (!waiting_.empty()) return Entry::kDenied;
    const std::thread::id self = std::this_thread::get_id();
    if (inside_ == self) return Entry::kAlreadyInside;
    if (inside_ != std::thread::id()) return Entry::kDenied;
    inside_ = self;
    uncontended_.store(self, std::memory_order_relaxed);
    return Entry::kEntered;
  }

  void AddWaiting(TaskPtr task) QUORATE_REQUIRES(mutex_) {
    waiting_.push_back(std::move(task));
    uncontended_.store({}, std::memory_order_relaxed);
  }

  void RunPosted() {
    LeaveOnExit leave;
    TaskPtr task;
    {
      const MutexLock lock(mutex_);
      task = TakeFirst(posted_);
      const Entry entry = TryEnterLocked();
      if (entry == Entry::kDenied) return AddWaiting(std::move(task));
      if (entry == Entry::kEntered) leave.reset(this);
    }
    task->Run();
  }

  // Tasks that arrive meanwhile wait for the next round, so that the loop's other work gets a turn.
  void RunWaiting() {
    std::size_t count = 0;
    {
      const MutexLock lock(mutex_);
      inside_ = std::this_thread::get_id();
      count = waiting_.size();
    }
    const LeaveOnExit leave(this);
    for (; count > 0; --count) TakeWaiting()->Run();
  }

  TaskPtr TakeWaiting() {
    const MutexLock lock(mutex_);
    return TakeFirst(waiting_);
  }

  static TaskPtr TakeFirst(std::deque<TaskPtr>& tasks) {
    TaskPtr first = std::move(tasks.front());
    tasks.pop_front();
    return first;
  }

  void Discard() {
    std::deque<TaskPtr> posted;
    std::deque<TaskPtr> waiting;
    const MutexLock lock(mutex_);
    posted.swap(posted_);
    waiting.swap(waiting_);
  }

  asio::io_context& loop_;
  std::atomic<std::thread::id> uncontended_;  // a copy of `inside_`, until a task has to wait
  Mutex mutex_;
  std::thread::id inside_ QUORATE_GUARDED_BY(mutex_);
  std::deque<TaskPtr> posted_ QUORATE_GUARDED_BY(mutex_);   // the loop has not reached them yet
  std::deque<TaskPtr> waiting_ QUORATE_GUARDED_BY(mutex_);  // they found the strand occupied
};

// It has the size of one shared_ptr, which any_io_executor copies without an allocation.
template <bool kNeverBlocks>
class Strand::Executor {
 public:
  explicit Executor(StatePtr state) noexcept : state_(std::move(state)) {}

  bool operator==(const Executor& other) const noexcept { return state_ == other.state_; }

  asio::execution_context& query(asio::execution::context_t /*property*/) const noexcept {
    return state_->loop();
  }
  asio::execution::blocking_t query(asio::execution::blocking_t /*property*/) const noexcept {
    if (kNeverBlocks) return asio::execution::blocking_t::never_t();
    return asio::execution::blocking_t::possibly_t();
  }
  Executor<true> require(asio::execution::blocking_t::never_t /*property*/) const noexcept {
    return Executor<true>(state_);
  }

  template <typename Function>
  void execute(Function function) const {
    if (kNeverBlocks || !state_->loop().get_executor().running_in_this_thread()) {
      return state_->Post(MakeTask(std::move(function)));
    }
    RunOrQueue(state_, std::move(function));
  }

 private:
  StatePtr state_;
};

Strand::Strand(asio::io_context& loop)
    : loop_(&loop),
      state_(asio::has_service<SingleThreadedMark>(loop) ? nullptr
                                                         : std::make_shared<State>(loop)) {}

asio::any_io_executor Strand::executor() const {
  if (state_ == nullptr) return loop_->get_executor();
  return Executor<false>(state_);
}

bool Strand::CanRunDirectly() const {
  return state_ ? state_->CanRunDirectly() : loop_->get_executor().running_in_this_thread();
}

void Strand::PostTask(const StatePtr& state, TaskPtr task) {
  state->Post(std::move(task));
}

void Strand::QueueTask(const StatePtr& state, TaskPtr task) {
  state->Queue(std::move(task));
}

Strand::Turn::Turn(const StatePtr& state) {
  const State::Entry entry = state->TryEnter();
  granted_ = entry != State::Entry::kDenied;
  if (entry == State::Entry::kEntered) occupied_ = state;
}

Strand::Turn::~Turn() {
  if (occupied_ != nullptr) occupied_->Leave();
}

}  // namespace quorate::internal
