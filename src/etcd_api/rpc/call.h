// One gRPC call, independent of its transport. The HTTP/2 connection and the JSON API implement it.
// Everything runs on the thread of the etcd port.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "src/etcd_api/rpc/pieces.h"
#include "src/etcd_api/rpc/status.h"
#include "src/gateway/message/message.h"
#include "src/memory/account.h"
#include "src/memory/payload.h"

namespace quorate::etcd_api {

// The transport rejects a longer request message. As in etcd, this is above the limit of 1.5 MiB
// that the services apply.
inline constexpr std::size_t kMaxRequestMessageBytes = std::size_t{2} << 20;
// The services send no longer message.
inline constexpr std::size_t kMaxResponseMessageBytes = std::size_t{256} << 20;

class Call {
 public:
  using Clock = std::chrono::steady_clock;
  using Message = memory::Payload<std::string>;
  using LargeMessage = memory::Payload<Pieces>;

  // A listener is never called from within a method of its Call, except SetListener().
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void OnMessage(std::string_view message) = 0;
    // The client has sent its last message. It still receives responses.
    virtual void OnEndOfRequests() {}
    // writable() has become true again.
    virtual void OnWritable() {}
    // The call has ended without Finish(): the client cancelled it or disconnected, the deadline
    // passed, or the server is stopping. This is the last notification.
    virtual void OnCancelled() {}
  };

  virtual ~Call() = default;

  // For example "/etcdserverpb.KV/Range".
  virtual std::string_view method() const = 0;
  // The metadata as headers, with :authority as Host, and the caller's address and certificate. It
  // is valid as long as the Call exists. Its body is not.
  virtual const HttpRequest& request() const = 0;
  virtual std::optional<Clock::time_point> deadline() const = 0;
  // The account of the call's connection, which is never null. The transport charges the queued
  // responses to it, and a service charges whatever else it holds for the call.
  const std::shared_ptr<memory::Account>& memory() const { return request().account; }

  // Starts the delivery of request messages, possibly before it returns. The Call owns the listener
  // until the call ends, so the listener may own the Call.
  virtual void SetListener(std::shared_ptr<Listener> listener) = 0;
  // While reading is paused, no request is delivered and flow control stops the client.
  virtual void PauseReading(bool paused) = 0;

  // The methods below do nothing after the call has ended.

  // Adds response metadata, before the first Send() or Finish(). `name` is a literal.
  virtual void AddHeader(std::string_view name, std::string value) = 0;
  // The memory that the transport needs to send a message of this size.
  virtual std::size_t MemoryToSend(std::size_t bytes) const { return bytes; }
  // Queues one serialized response message, even if writable() is false.
  virtual void Send(Message message) = 0;
  virtual void SendPieces(LargeMessage pieces) {
    Message message{.reserved = std::move(pieces.reserved)};
    for (std::string& piece : pieces.bytes) message.bytes += std::exchange(piece, {});
    Send(std::move(message));
  }
  // Ends the call after the queued messages.
  virtual void Finish(const Status& status) = 0;

  // False while so much is queued that a stream should wait for Listener::OnWritable().
  // It may ask for memory, and so start a probation.
  virtual bool writable() = 0;
  // True after Finish() or a cancellation.
  virtual bool ended() const = 0;
};

}  // namespace quorate::etcd_api
