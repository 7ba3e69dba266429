// client/testing/relay: the relays between a program under test and its cluster. Reading order:
//
//   socket.h         this file: a blocking TCP connection
//   relay.h          a port that serves each connection on a thread of its own
//   peer_link.h      delays or holds the traffic between two nodes
//   native_relay.h   passes native calls through the injector (native_calls.h describes them)
//   native_runs.h    keeps the order of their writes
//   http_relay.h     passes HTTP/1.1 requests to a handler
//   stream_edits.h   cuts and ages the bodies of HTTP responses
//   rest_calls.h     the handler for the HTTP API
//   native_text.h    the messages as a trace shows them, and rest_text.h likewise
#pragma once

#include <chrono>
#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>

namespace quorate::testing::internal {

// One thread may receive. Any thread may call the other functions.
class Socket {
 public:
  explicit Socket(int descriptor);
  ~Socket();
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;

  // These two take an IPv4 address with a port, and return false if they fail.
  bool Connect(const std::string& address) const;
  bool Listen(const std::string& address) const;
  int descriptor() const { return descriptor_; }
  std::uint16_t PeerPort() const;  // 0 if the connection has ended

  // True if Receive() would not block. A negative timeout means no limit.
  bool AwaitInput(std::chrono::milliseconds timeout) const;
  bool InputHasEnded() const;
  // Appends to `buffer`. Returns false at the end of the input.
  bool Receive(std::string& buffer) const;
  bool Send(std::string_view bytes);
  void EndOutput() const;
  // Ends both directions, and with them every blocked call.
  void Break() const;

 private:
  const int descriptor_;
  std::mutex sending_;
};

}  // namespace quorate::testing::internal
