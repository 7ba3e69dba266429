// The classes of calls that a port keeps apart. Each has its own FairQueue, and those with large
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

#include "src/http_api/sharing/fair_queue.h"

namespace quorate::http_api {

enum class Lane : std::uint8_t {
  kSmall,    // the request and the reply are small, and so is the work
  kLookup,   // the request is small, but the reply may have values
  kLocal,    // a read that needs no quorum, and so must not wait for those that do
  kBulk,     // large or expensive writes
  kScan,     // the first page of a range read of /v1/
  kList,     // responses of the etcd API that are collected from several pages
  kConvert,  // large conversions from or to JSON, on the port's thread
  kWatch,    // waits for changes, and is not queued
  kUrgent,   // keep-alives, health checks and administration, which are not queued
};

// A request above this weight belongs to Lane::kBulk.
inline constexpr std::size_t kMaxSmallWeight = 64 << 10;
// The weight of a write that visits a range or the keys of a lease.
inline constexpr std::size_t kRangeWeight = 512 << 10;
// The weight of one read of a range.
inline constexpr std::size_t kScanWeight = 128 << 10;
// While a request is in flight, the port holds about this many copies of it: parsed, encoded and in
// the output buffer.
inline constexpr std::size_t kRequestCopies = 3;

struct CallPlan {
  Lane lane = Lane::kUrgent;
  FairQueue::Demand demand{};
};

class Lanes {
 public:
  explicit Lanes(boost::asio::io_context& loop) : loop_(loop) {
    for (std::size_t lane = 0; lane < kLimits.size(); ++lane) {
      queues_.at(lane) = std::make_shared<FairQueue>(loop, kLimits.at(lane));
    }
  }

  // Returns null for a lane that is not queued.
  FairQueue* queue(Lane lane) const {
    const auto index = static_cast<std::size_t>(lane);
    return index < queues_.size() ? queues_.at(index).get() : nullptr;
  }

  // Runs `convert` later. Many large bodies or pages may arrive at the same moment. Each turn lasts
  // until the other handlers that are ready have run, so those wait for one conversion at most.
  void Convert(const Sender& sender, std::size_t bytes, std::function<void()> convert) const {
    queue(Lane::kConvert)
        ->Wait(sender, {bytes, false}, FairQueue::Clock::time_point::max(),
               [&loop = loop_, convert = std::move(convert)](std::optional<FairQueue::Turn> turn) {
                 convert();
                 boost::asio::post(loop, [turn = std::move(turn)] {});
               });
  }

 private:
  // A node accepts 16 MiB of requests, and of unread replies, on one connection.
  static constexpr std::size_t kLaneBytes = 12 << 20;
  static constexpr std::size_t kConnectionBytes = 4 << 20;
  // Lists take long, and already take turns for each page, so they have no total.
  static constexpr std::array<FairQueue::Limits, 7> kLimits = {{
      {kLaneBytes, kConnectionBytes, 4 << 10},
      {kLaneBytes, kConnectionBytes, 16 << 10},
      {kLaneBytes, kConnectionBytes, 16 << 10},
      {kLaneBytes / 2, kLaneBytes / 4, 32 << 10},  // later writes wait until these are on disk
      {kLaneBytes, kConnectionBytes, kScanWeight},
      {SIZE_MAX, kConnectionBytes, kScanWeight},
      {1, 1, 1 << 20},
  }};

  boost::asio::io_context& loop_;
  std::array<std::shared_ptr<FairQueue>, kLimits.size()> queues_;
};

}  // namespace quorate::http_api
