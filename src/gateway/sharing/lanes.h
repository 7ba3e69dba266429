// The classes of calls that a port keeps apart. Each has its own CallWindow, and those with large
// messages have their own connections to the nodes (UserClient::For()). A small write or a
// keep-alive therefore never waits behind a large request or reply.
#pragma once

#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "src/gateway/sharing/call_window.h"
#include "src/gateway/sharing/read_confirmer.h"

namespace quorate::gateway {

enum class Lane : std::uint8_t {
  kSmall,    // the request and the reply are small, and so is the work
  kUpdate,   // a small write that may visit ranges or return values
  kLookup,   // a read of single keys
  kLocal,    // a read that needs no quorum, and so must not wait for those that do
  kBulk,     // writes with large requests or replies
  kScan,     // the first page of a range read of /v1/
  kList,     // responses of the etcd API that are collected from several pages
  kConvert,  // large conversions from or to JSON, on the port's thread
  kWatch,    // waits for changes, and is not queued
  kUrgent,   // keep-alives, health checks and administration, which are not queued
};

// Weights are in bytes. A heavier request belongs to Lane::kBulk, because small calls would wait
// behind it on a shared connection.
inline constexpr std::size_t kMaxSmallWeight = 64 << 10;
// The weight of one read of a range, whose size is unknown. A connection can run 32 at once.
inline constexpr std::size_t kScanWeight = 128 << 10;
// While a request is in flight, the port holds about this many copies of it: parsed, encoded and in
// the output buffer.
inline constexpr std::size_t kRequestCopies = 3;

struct CallPlan {
  Lane lane = Lane::kUrgent;
  CallWindow::Demand demand{};
  bool is_strong_read = false;   // and any node may serve it
  std::size_t memory_bytes = 0;  // of the request's copies, while it is in flight
  std::size_t expansion = 1;     // the most that the reply's encoding multiplies a result by
};

// A call's place in a lane.
struct Admission {
  Lane lane = Lane::kUrgent;
  CallWindow::Turn turn{};
  // If set, the call must read this state or a later one, at the node that it names.
  ReadConfirmer::Proof confirmed{};
};

// Lanes limit bytes, and not work: the leader shares that by the real cost of each write.
class Lanes {
 public:
  // The argument is empty if the call has waited too long.
  using Start = std::function<void(std::optional<Admission>)>;

  Lanes(boost::asio::io_context& loop, std::shared_ptr<ReadConfirmer> confirmer);
  Lanes(Lanes&&) = delete;

  // Returns nullopt if the call must Wait().
  std::optional<Admission> TryStart(const Sender& sender, const CallPlan& plan) const;
  // `start` is called later, unless this object is destroyed first.
  void Wait(const Sender& sender, const CallPlan& plan, CallWindow::Clock::time_point expires,
            Start start) const;

  // Runs `convert` later. Many large bodies or pages may arrive at the same moment. Each turn lasts
  // until the other handlers that are ready have run, so those wait for one conversion at most.
  void Convert(const Sender& sender, std::size_t bytes, std::function<void()> convert) const;

 private:
  // A node accepts 16 MiB of requests, and of unread replies, on one connection.
  static constexpr std::size_t kLaneBytes = 12 << 20;
  // One connection leaves room for others. Writes take longer, so more of them are in flight.
  static constexpr std::size_t kConnectionBytes = 4 << 20;
  static constexpr std::size_t kConnectionWriteBytes = 10 << 20;
  // Expensive writes keep their places while the leader makes them wait.
  static constexpr std::size_t kWriteReserveBytes = 3 << 20;
  // The least weights limit the number of calls in a lane: to 3,072 small writes, which wait for a
  // commit, and to 768 other calls.
  static constexpr std::size_t kMinWriteWeight = 4 << 10;
  static constexpr std::size_t kMinWeight = 16 << 10;
  // As much as a CallWindow starts in one handler, so other handlers run between conversions.
  static constexpr std::size_t kConversionWeight = 1 << 20;
  // Lists take long, and already take turns for each page, so they have no total.
  static constexpr std::array<CallWindow::Limits, 8> kLimits = {{
      {kLaneBytes, kConnectionWriteBytes, kMinWriteWeight, kWriteReserveBytes},  // kSmall
      {kLaneBytes, kConnectionWriteBytes, kMinWriteWeight, kWriteReserveBytes},  // kUpdate
      {kLaneBytes, kConnectionBytes, kMinWeight},                                // kLookup
      {kLaneBytes, kConnectionBytes, kMinWeight},                                // kLocal
      {kLaneBytes, kConnectionWriteBytes, kMinWeight},                           // kBulk
      {kLaneBytes, kConnectionBytes, kScanWeight},                               // kScan
      {SIZE_MAX, kConnectionBytes, kScanWeight},                                 // kList
      {1, 1, kConversionWeight},  // kConvert: one at a time
  }};

  static Lane LaneFor(const Sender& sender, const CallPlan& plan);
  // Returns null for a lane that is not queued.
  CallWindow* queue(Lane lane) const {
    const auto index = static_cast<std::size_t>(lane);
    return index < queues_.size() ? queues_.at(index).get() : nullptr;
  }

  boost::asio::io_context& loop_;
  std::shared_ptr<ReadConfirmer> confirmer_;
  std::array<std::shared_ptr<CallWindow>, kLimits.size()> queues_;
};

}  // namespace quorate::gateway
