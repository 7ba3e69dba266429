// A connection with any number of requests in flight. Like Quorate's client, it sends all requests
// that follow from one read in one write. A socket error throws an exception.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/bench/peers/tls.h"

namespace quorate::peers {

class Connection {
 public:
  // Connects to 127.0.0.1, with TLS if the variable PEER_LOAD_TLS names a directory of
  // certificates.
  Connection(boost::asio::io_context& loop, std::uint16_t port);
  virtual ~Connection() = default;

  // Sends the requests made so far. This happens by itself after the connection's own callbacks.
  void Flush();

 private:
  // Handles received bytes, and returns how many of them were used.
  virtual std::size_t Consume(std::string_view input) = 0;
  // Moves the bytes that are ready to be sent into the empty `output`.
  virtual void Produce(std::string& output) = 0;

  void Read();
  void OnReceived(std::string_view bytes);

  boost::asio::ip::tcp::socket socket_;
  std::optional<TlsSession> tls_;
  std::vector<char> buffer_ = std::vector<char>(std::size_t{256} << 10);
  std::string input_;
  std::string output_;  // Not empty while a write is in progress.
};

// Runs one handler, and throws an exception if none is due within a minute.
void RunOne(boost::asio::io_context& loop);

}  // namespace quorate::peers
