// Decides whether a client has room for a reply, and lets a request wait until it has.
#pragma once

#include <cstddef>
#include <functional>

#include "src/memory/acquire.h"
#include "src/server/rpc/request_tracker.h"

namespace quorate::server {

// For the event loop's thread. The dependencies must outlive it.
class ReplyMemory {
 public:
  struct Deps {
    boost::asio::io_context& loop;
    const ServiceLimits& limits;
    RequestTracker& requests;
    Responder& responder;
  };
  // A reply of this size needs no room, because the end of its request frees as much.
  static constexpr std::size_t kFreeBytes = 1 << 10;
  // A reply of this size does not queue behind its connection's larger ones.
  static constexpr std::size_t kSmallBytes = 16 << 10;

  explicit ReplyMemory(const Deps& deps) : deps_(deps) {}

  bool AskForRoom(const Request& request, std::size_t bytes) {
    return bytes <= kFreeBytes || FitsAfterFlush(request, bytes);
  }
  // Fills `pending.reply` and returns true if there is room. Otherwise the request waits, and
  // `resume` is called once that is filled. A wait that fails rejects and releases the request.
  bool Reserve(PendingRequest& pending, std::size_t bytes,
               std::function<void(PendingRequest&)> resume);
  // Call it once a second. Ends the waits of closed connections.
  void Sweep();

 private:
  bool FitsAfterFlush(const Request& request, std::size_t bytes);
  bool Fits(const Request& request, std::size_t bytes);
  memory::Need NeedOf(const PendingRequest& pending, std::size_t bytes) const;

  const Deps deps_;
};

}  // namespace quorate::server
