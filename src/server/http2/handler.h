// The receiver of the requests that arrive over HTTP/2.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "client/common/validation.h"
#include "src/etcd_api/rpc/call.h"
#include "src/gateway/message/message.h"

namespace quorate::server {

// All calls, including the replies, happen on the thread of the connection.
class Http2Handler {
 public:
  virtual ~Http2Handler() = default;

  virtual void StartCall(const std::shared_ptr<etcd_api::Call>& call) = 0;
  // True for a gRPC method with a stream of responses. Its response headers do not wait for the
  // first message, and a shutdown does not wait for its end.
  virtual bool IsStreamingMethod(std::string_view method) const = 0;
  // True if the request may use the memory reserve.
  virtual bool IsUrgent(const HttpRequest& /*request*/) const { return false; }
  // True for a stream that the handler ends when the port stops, so a shutdown waits for it.
  virtual bool EndsAtShutdown(const HttpRequest& /*request*/) const { return false; }

  // The rest is for requests that are not gRPC.

  // Called before a body is read. An error is sent as the reply.
  virtual Validation<HttpReply> ValidateCaller(const HttpRequest& request) const = 0;
  // True if a shutdown should not wait for the reply.
  virtual bool IsLongRunning(const HttpRequest& request) const = 0;
  virtual void Serve(const HttpRequest& request, HttpReplyCallback respond) = 0;
  // Formats a rejection by the transport. `code` is a name such as "TOO_LARGE".
  virtual HttpReply ErrorReply(unsigned status, std::string_view code,
                               const std::string& message) const = 0;
};

}  // namespace quorate::server
