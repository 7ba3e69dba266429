// Tells whether a client belongs to this process, or was inherited through fork(). An inherited
// client shares its sockets and sessions with the parent, and its mutexes may be locked forever, so
// the child must neither use nor destroy its state.
#pragma once

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <cstdint>
#include <memory>

#include "client/common/fork.h"
#include "quorate/result.h"

namespace quorate::internal {

// Thread-safe, and may outlive the loop.
class OwningProcess {
 public:
  // The owner is the first process that runs `loop` from now on. A child takes over by calling
  // notify_fork(), as a daemon does.
  static std::shared_ptr<OwningProcess> Of(boost::asio::io_context& loop);

  // Makes this process the owner.
  void Claim();
  bool inherited() const;

 private:
  const ForkCounter forks_;
  // Both are generations of that counter, or 0 before the event.
  std::atomic<std::uint32_t> claimed_ = 0;
  std::shared_ptr<const std::atomic<std::uint32_t>> notified_;
};

Error InheritedClientError();

// Prevents the destruction of an inherited object.
void KeepForever(std::shared_ptr<const void> object);

}  // namespace quorate::internal
