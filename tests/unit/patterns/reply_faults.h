// A relay that loses or delays one chosen reply.
#pragma once

#include <chrono>
#include <cstdint>
#include <future>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "client/proto/frame.h"
#include "client/testing/relay/relay.h"

namespace quorate::patterns {

// The replies to requests that contain this text are not counted, and get no fault.
inline constexpr std::string_view kBusyPrefix = "busy/";

enum class ReplyFault : std::uint8_t {
  kLost,  // the connection breaks instead
  kLate,  // it arrives just before the next counted reply, or after kMaxDelay
};

class ReplyFaults {
 public:
  static constexpr std::chrono::milliseconds kMaxDelay{150};

  explicit ReplyFaults(std::string node)
      : relay_(std::move(node), [this](Link& link) { Serve(link); }) {
    relay_.Open();
  }

  const std::string& address() const { return relay_.address(); }

  // Gives the fault to the n-th reply from now, counted from 1.
  void Arm(ReplyFault fault, int n) {
    const std::lock_guard lock(mutex_);
    fault_ = fault;
    replies_left_ = n;
  }
  // Returns whether the fault has happened.
  bool Disarm() {
    const std::lock_guard lock(mutex_);
    return std::exchange(replies_left_, 0) == 0;
  }

 private:
  using Link = testing::internal::Link;
  using Socket = testing::internal::Socket;
  using Clock = std::chrono::steady_clock;

  struct Traffic {
    std::set<std::uint64_t> counted;  // request IDs
    std::string held;
    Clock::time_point release_at;
  };

  // Replaces each frame with the result of `filter`, until the connection ends.
  template <typename Filter>
  void CopyFrames(const Socket& from, Socket& to, const Filter& filter) {
    for (std::string input; from.Receive(input);) {
      std::string output;
      wire::Frame frame;
      std::size_t size = 0;
      while (ParseFrame(input, wire::kMaxClientFrameBytes, frame, size) ==
             wire::FrameStatus::kComplete) {
        const std::lock_guard lock(mutex_);
        output += filter(frame, input.substr(0, frame.total_bytes));
        input.erase(0, frame.total_bytes);
      }
      to.Send(output);
    }
  }

  static bool IsCounted(wire::FrameType type, std::string_view request) {
    return type != wire::FrameType::kHello && type != wire::FrameType::kPing &&
           request.find(kBusyPrefix) == std::string_view::npos;
  }

  std::string FilterReply(Link& link, Traffic& traffic, std::uint64_t id,
                          const std::string& reply) {
    const bool counted = traffic.counted.erase(id) > 0;
    std::string released;
    if (counted || Clock::now() >= traffic.release_at) released.swap(traffic.held);
    if (!counted || replies_left_ == 0 || --replies_left_ > 0) return released + reply;
    if (fault_ == ReplyFault::kLost) link.Break();
    traffic.held = reply;
    traffic.release_at = Clock::now() + kMaxDelay;
    return released;
  }

  void Serve(Link& link) {
    Socket* const node = link.Dial();
    if (node == nullptr) return;
    Traffic traffic;
    const auto replies = std::async(std::launch::async, [&] {
      CopyFrames(*node, link.client(), [&](const wire::Frame& frame, const std::string& reply) {
        return FilterReply(link, traffic, frame.request_id, reply);
      });
      link.Break();
    });
    CopyFrames(link.client(), *node, [&](const wire::Frame& frame, const std::string& request) {
      if (IsCounted(frame.type, request)) traffic.counted.insert(frame.request_id);
      return request;
    });
    link.Break();
  }

  std::mutex mutex_;  // also guards each Traffic
  ReplyFault fault_ = ReplyFault::kLost;
  int replies_left_ = 0;
  testing::internal::Relay relay_;
};

}  // namespace quorate::patterns
