// An HTTP/1.1 client connection. It shares no code with the server's HTTP parser and formatter.
#pragma once

#include <utility>
// Boost 1.74's awaitable.hpp needs std::exchange and does not include it.
#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "client/common/address.h"
#include "client/net/tls_dialer.h"

namespace quorate::workload::http {

struct Request {
  std::string method = "GET";
  std::string target{};
  std::map<std::string, std::string> headers{};
  std::string body{};

  // Adds a query parameter.
  void Add(std::string_view name, std::string_view value);
};

struct Reply {
  int status = 0;
  std::map<std::string, std::string> headers{};  // The names are in lower case.
  std::string body{};

  // Empty if the header is absent.
  std::string Header(const std::string& name) const;
};

std::string PercentEncoded(std::string_view text);

// A function that returns false has found the connection closed, or its deadline has passed.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  using Success = boost::asio::awaitable<bool>;

  explicit Connection(boost::asio::io_context& io);

  // Closes the connection after this time, unless the deadline is replaced or cleared first.
  void SetDeadline(std::chrono::milliseconds time);
  void ClearDeadline();
  // Replaces the deadline of an event stream. After each silent interval it sends an empty line,
  // which the node discards. Only that reveals a connection whose node has lost power.
  void ProbeEvery(std::chrono::milliseconds interval);
  bool timed_out() const { return timed_out_; }

  // Connects to `route`, which leads to the node at `address`.
  Success Open(HostPort address, HostPort route, const internal::TlsDialer& tls);
  // Whether it can take a request. The node may have closed it since the last reply.
  bool IsReusable();

  Success Send(const Request& request);
  Success ReadHead(Reply& reply);
  // Appends the next chunk to the body, or the whole body if the reply is not chunked.
  Success ReadChunk(Reply& reply);
  Success ReadBody(Reply& reply);
  bool body_ended() const { return body_ended_; }

 private:
  void Abandon();
  Success Handshake();
  Success Await(tls::Stream::Socket::wait_type event);
  Success ReceiveMore();
  Success ReadLine(std::string& line);
  Success ReadBytes(std::size_t count, std::string& bytes);

  tls::Stream stream_;
  boost::asio::steady_timer deadline_;
  std::string host_;
  std::string received_;  // not yet parsed
  bool timed_out_ = false;
  bool heard_ = false;  // since the last probe was due
  bool body_ended_ = true;
  bool closes_ = false;  // The last reply has announced the end of the connection.
};

}  // namespace quorate::workload::http
