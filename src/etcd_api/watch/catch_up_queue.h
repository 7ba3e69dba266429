// Shares the port's thread between the streams that are behind and all other calls.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <utility>

namespace quorate::etcd_api::watch {

// A page with a large revision can wake hundreds of streams, and each needs milliseconds for it.
// Their steps therefore run in short turns, between which all other handlers run.
class CatchUpQueue : public std::enable_shared_from_this<CatchUpQueue> {
 public:
  // The port's other calls wait for a turn. Longer turns would let watches catch up sooner.
  static constexpr std::chrono::milliseconds kTurn{3};

  // Runs `step` later, after all earlier steps, unless the queue is destroyed first.
  void Add(boost::asio::io_context& loop, std::function<void()> step) {
    if (steps_.empty()) ScheduleTurn(loop);
    steps_.push_back(std::move(step));
  }

 private:
  void ScheduleTurn(boost::asio::io_context& loop) {
    boost::asio::post(loop, [&loop, weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->RunTurn(loop);
    });
  }
  void RunTurn(boost::asio::io_context& loop) {
    const auto end = std::chrono::steady_clock::now() + kTurn;
    do {
      steps_.front()();
      steps_.pop_front();
    } while (!steps_.empty() && std::chrono::steady_clock::now() < end);
    if (!steps_.empty()) ScheduleTurn(loop);
  }

  std::deque<std::function<void()>> steps_;  // not empty while a turn is scheduled or running
};

}  // namespace quorate::etcd_api::watch
