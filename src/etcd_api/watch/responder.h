// Sends the responses of one watch stream.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "src/etcd_api/proto/etcd.pb.h"
#include "src/etcd_api/rpc/exchange.h"
#include "src/etcd_api/watch/event.h"

namespace quorate::etcd_api::watch {

// The id in a refusal, and in progress that applies to all watches of the stream.
inline constexpr std::int64_t kNoWatchId = -1;
// clientv3 compares this cancel_reason.
inline constexpr std::string_view kDeniedReason =
    "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
// clientv3 then authenticates again, and opens a new stream.
inline constexpr std::string_view kInvalidTokenReason =
    "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token";

class Responder {
 public:
  explicit Responder(ExchangePtr exchange) : exchange_(std::move(exchange)) {}

  // False if the call has ended, or if the client must first read what was sent.
  bool ready() { return !exchange_->call->ended() && exchange_->call->writable(); }
  const std::shared_ptr<memory::Account>& memory() const { return exchange_->call->memory(); }
  boost::asio::io_context& loop() const { return exchange_->node.loop; }
  // The reservation that Events() or Part() needs, which is 0 for a short message.
  std::size_t MemoryFor(std::span<const Event> events, bool fragments) const;
  // The highest revision in a header so far. Clients resume from headers, so progress must not
  // report less.
  std::uint64_t highest() const { return highest_; }

  void Created(std::int64_t id, std::uint64_t revision);
  void Refused(std::string_view reason, std::uint64_t revision);
  void Cancelled(std::int64_t id, std::string_view reason = {});
  void Compacted(std::int64_t id, std::uint64_t floor);
  // As in etcd, a client that cancels a watch after Compacted() gets one confirmation.
  void ConfirmIfCompacted(std::int64_t id);
  void Progress(std::int64_t id, std::uint64_t revision);
  // Sends one message, or consecutive fragments if they are allowed and the events are large.
  void Events(std::int64_t id, std::uint64_t revision, std::span<const Event> events,
              bool fragments, memory::Charge reserved);
  // Sends some events of a revision as fragments. No other response may precede the `last` part.
  void Part(std::int64_t id, std::uint64_t revision, std::span<const Event> events, bool last,
            memory::Charge reserved);
  // Ends the call, so that the client resumes its watches on a new one.
  void Abort(const Error& error);

 private:
  pb::WatchResponse& Begin(std::int64_t id, std::uint64_t revision);
  void Send(std::span<const Event> events = {}, memory::Charge reserved = {});

  const ExchangePtr exchange_;
  std::uint64_t highest_ = 0;
  std::vector<std::int64_t> compacted_;  // the ids that await a cancellation, oldest first
  pb::WatchResponse response_;           // reused, to save allocations
};

}  // namespace quorate::etcd_api::watch
