#include "client/call/pending_releases.h"

#include <boost/asio/post.hpp>
#include <thread>

#include "client/common/timed_wait.h"

namespace quorate::internal {
namespace {

// Asio cannot tell whether any thread runs a loop. One that does not react in this time is idle.
// Destructors allow a running callback the same time.
constexpr std::chrono::milliseconds kMaxLoopDelay{1'000};
// The limit for a loop that was idle before. It lets a thread that runs the loop by now wake up.
constexpr std::chrono::milliseconds kMaxIdleLoopDelay{10};

// Remembers a thread that waited for a loop in vain. That thread blocks the loop or polls it, so it
// would lose another second for each client that it destroys.
class IdleLoopMark final : public boost::asio::execution_context::service {
 public:
  static inline boost::asio::execution_context::id id;
  explicit IdleLoopMark(boost::asio::execution_context& context) : service(context) {}

  // Marks this thread, unless the next thread that runs the loop is another one.
  void Set(boost::asio::io_context& loop) {
    waiter_ = std::this_thread::get_id();
    boost::asio::post(loop, [this] {
      if (waiter_ != std::this_thread::get_id()) waiter_ = std::thread::id();
    });
  }
  // Clears the mark, and returns whether this thread had it.
  bool Take() { return waiter_.exchange({}) == std::this_thread::get_id(); }

 private:
  void shutdown() override {}

  std::atomic<std::thread::id> waiter_;
};

}  // namespace

void PendingReleases::Wait(boost::asio::io_context& loop) {
  if (count_ == 0) return;
  boost::asio::execution_context& context = loop;
  auto& idle = boost::asio::use_service<IdleLoopMark>(context);
  const auto max_delay = idle.Take() ? kMaxIdleLoopDelay : kMaxLoopDelay;
  std::unique_lock lock(mutex_);
  if (!WaitFor(changed_, lock, max_delay, [this] { return phase_ != Phase::kOpen; })) {
    return idle.Set(loop);
  }
  WaitFor(changed_, lock, kMaxReleaseTime, [this] { return phase_ == Phase::kClosed; });
}

}  // namespace quorate::internal
