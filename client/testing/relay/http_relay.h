// Passes the HTTP/1.1 requests of one connection to a handler. Each request gets a connection of
// its own to the node, whose end marks the end of the response.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/testing/faults/injector.h"
#include "client/testing/relay/relay.h"

namespace quorate::testing::internal {

struct HttpMessage {
  std::vector<std::pair<std::string, std::string>> headers{};
  std::string body{};

  // Names are not case-sensitive. An absent header is empty, and setting it empty removes it.
  std::string Header(std::string_view name) const;
  void SetHeader(std::string_view name, std::string value);
};

struct HttpResponse : HttpMessage {
  std::string status_line;
  unsigned status = 0;
  bool is_stream = false;  // `body` has only its first bytes, with their transfer encoding
};

// `status` is 503 or 504.
HttpResponse JsonError(unsigned status, std::string body);

// One request. A handler may change it before it is forwarded. Unless the handler replies, the
// client's connection breaks.
class HttpExchange : public HttpMessage {
 public:
  std::string method;
  std::string target;
  std::string version;
  // Sees the body of the response, or each piece of it, before the client does.
  std::function<void(std::string_view)> on_reply = [](std::string_view) {};
  bool buffers_response = false;  // Forward() reads even a stream to its end
  // Without this function, the connection of a failed call breaks instead.
  std::function<HttpResponse(ImitatedError)> imitate_error;
  int imitated_node = 0;  // from 1, if several relays stand before one port

  explicit HttpExchange(Link& link) : link_(link) {}

  std::string ClientName(std::string_view protocol) const;
  std::uint16_t SourcePort() const { return link_.client().PeerPort(); }
  // Returns nullopt if the node does not answer.
  std::optional<HttpResponse> Forward();
  // `may_pass` is asked before each piece of a stream, which is one whole chunk if it has chunks.
  // It gets the lines of the body that this piece completes.
  void Reply(HttpResponse response, const std::function<bool(std::string_view)>& may_pass = {});
  // True if the response was sent whole, and the client can tell where it ends.
  bool completed() const { return completed_; }

  // Takes steps 2 to 4 of the injector, and leaves step 5 to Reply(). Returns false if the request
  // must not be forwarded.
  bool Admit(Injector& injector, ActiveCall& call);
  // Sends the call's error, if it has one.
  void Fail(const ActiveCall& call);
  // These three do all of the above, with the injector's faults.
  void RelayWrite(Injector& injector, const WriteCall& write,
                  const std::function<WriteOutcome(const HttpResponse&)>& outcome_of);
  // `describe` gets whole lines of the stream, and `describe_error` a response that is no stream.
  void RelayWatch(Injector& injector, const CallText& text,
                  const std::function<Answer(std::string_view)>& describe,
                  const std::function<Answer(const HttpResponse&)>& describe_error);
  void RelayUnchanged();

 private:
  void AwaitNode();
  bool SendPiece(std::string_view piece, bool is_chunk);

  Link& link_;
  Socket* node_ = nullptr;
  bool completed_ = false;
  std::function<void()> await_reply_;
  bool is_cut_ = false;
  std::chrono::microseconds lag_{0};  // of a watch, until it has caught up with the node
};

// Returns when the connection has ended. `received` has its first bytes.
void RelayHttp(Link& link, std::string received, const std::function<void(HttpExchange&)>& handle);

}  // namespace quorate::testing::internal
