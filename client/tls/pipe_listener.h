// Lets the clients inside a server reach it through pipes instead of its TCP port.
#pragma once

#include <boost/asio/io_context.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/common/mutex.h"
#include "client/tls/stream.h"

namespace quorate::tls {

// Thread-safe. Its loop must outlive the calls of Connect().
class PipeListener : public std::enable_shared_from_this<PipeListener> {
 public:
  using Accepted = std::function<void(Stream)>;

  // The listener replaces the endpoint `address`. Both ends of its streams report `confidential`,
  // so a client names its user whenever the server would otherwise take it for a member.
  PipeListener(boost::asio::io_context& loop, std::string address, bool confidential)
      : loop_(loop), address_(std::move(address)), confidential_(confidential) {}

  // Makes the clients that run on `clients` use this listener. Call it before they connect.
  void OfferTo(boost::asio::io_context& clients);
  // Returns the listener that replaces `address` for the clients on this loop, or null.
  static std::shared_ptr<PipeListener> Find(boost::asio::io_context& clients,
                                            const std::string& address);

  // Call these two on the listener's loop, where `accepted` runs too.
  void Start(Accepted accepted);
  void Stop() { Start(nullptr); }

  // Returns the client's end of a new pipe, or nothing unless the listener is started.
  std::optional<Stream> Connect(const PipeEnd::Executor& client);

 private:
  Accepted accepted() const QUORATE_EXCLUDES(mutex_);
  Stream MakeStream(const PipeEnd::Executor& executor, std::unique_ptr<PipeEnd> end) const;

  boost::asio::io_context& loop_;
  const std::string address_;
  const bool confidential_;
  mutable Mutex mutex_;
  Accepted accepted_ QUORATE_GUARDED_BY(mutex_);  // empty unless started
};

}  // namespace quorate::tls
