// Shares confirmations among the strong reads of one thread, and keeps a slow confirmation from
// delaying the reads that another node could answer.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "src/gateway/sharing/read_confirmer.h"

namespace quorate::gateway {

// Used only on the thread that runs `loop`.
class PromptConfirmer : public std::enable_shared_from_this<PromptConfirmer> {
 public:
  using Clock = ReadConfirmer::Clock;
  using Proof = ReadConfirmer::Proof;
  using Done = ReadConfirmer::Done;
  // ReadConfirmer::Confirm().
  using Source = std::function<void(Clock::time_point expires, Done)>;
  enum class Target : std::uint8_t { kThisNode, kAnyNode };

  // A healthy node confirms well within this, and it is little beside an election.
  static constexpr std::chrono::milliseconds kPatience{20};

  PromptConfirmer(boost::asio::io_context& loop, Source source)
      : loop_(loop), source_(std::move(source)), timer_(loop) {}

  // Calls `done` once. A read for any node gets null after kPatience, and at once while an earlier
  // confirmation is overdue or was recently slow.
  void Confirm(Target target, Clock::time_point expires, Done done);

 private:
  struct Waiter {
    Done done;  // null once it has been passed on
    Clock::time_point overdue;
  };

  void OnConfirmed(Waiter& waiter, const Proof& proof);
  void ReleaseOverdue();
  void ArmTimer();
  void Release(Done done, Proof proof);
  void RunReleasedSoon();
  void RunReleased();

  boost::asio::io_context& loop_;
  const Source source_;
  std::deque<std::shared_ptr<Waiter>> impatient_;  // oldest first
  std::size_t overdue_ = 0;                        // released waiters that still lack an answer
  Clock::time_point slow_until_{};
  boost::asio::steady_timer timer_;
  bool timer_armed_ = false;
  std::deque<std::pair<Done, Proof>> released_;  // not empty only while RunReleased() is due
};

}  // namespace quorate::gateway
