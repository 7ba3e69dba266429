#include "jepsen/workload/http/connection.h"

#include <array>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <cctype>
#include <cstdlib>

#include "client/common/hex.h"

namespace quorate::workload::http {
namespace {

using boost::asio::redirect_error;
using boost::asio::use_awaitable;
using boost::system::error_code;
using Socket = tls::Stream::Socket;

constexpr std::string_view kLineEnd = "\r\n";

void AddHeader(Reply& reply, const std::string& line) {
  std::string name = line.substr(0, line.find(':'));
  const std::size_t value = line.find_first_not_of(": ", name.size());
  for (char& letter : name) letter = static_cast<char>(std::tolower(letter));
  reply.headers[name] = value == std::string::npos ? "" : line.substr(value);
}

}  // namespace

void Request::Add(std::string_view name, std::string_view value) {
  target += target.find('?') == std::string::npos ? '?' : '&';
  target.append(name).append("=").append(PercentEncoded(value));
}

std::string Reply::Header(const std::string& name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? std::string() : found->second;
}

std::string PercentEncoded(std::string_view text) {
  std::string encoded;
  for (const char letter : text) {
    const auto byte = static_cast<unsigned char>(letter);
    if (std::isalnum(byte) != 0 || letter == '/' || letter == '-') {
      encoded += letter;
    } else {
      encoded += PercentEscape(byte);
    }
  }
  return encoded;
}

Connection::Connection(boost::asio::io_context& io) : stream_(Socket(io)), deadline_(io) {}

void Connection::SetDeadline(std::chrono::milliseconds time) {
  deadline_.expires_after(time);
  deadline_.async_wait([weak = weak_from_this()](error_code cancelled) {
    const auto self = weak.lock();
    if (cancelled || !self || self->deadline_.expiry() > std::chrono::steady_clock::now()) return;
    self->Abandon();
  });
}

void Connection::ClearDeadline() {
  deadline_.expires_at(std::chrono::steady_clock::time_point::max());
}

void Connection::ProbeEvery(std::chrono::milliseconds interval) {
  deadline_.expires_after(interval);
  deadline_.async_wait([weak = weak_from_this(), interval](error_code cancelled) {
    const auto self = weak.lock();
    if (cancelled || !self) return;
    error_code error;
    if (!std::exchange(self->heard_, false)) {
      self->stream_.write_some(kLineEnd.data(), kLineEnd.size(), error);
    }
    if (error && error != boost::asio::error::would_block) return self->Abandon();
    self->ProbeEvery(interval);
  });
}

void Connection::Abandon() {
  timed_out_ = true;
  stream_.Close();
}

Connection::Success Connection::Open(HostPort address, HostPort route,
                                     const internal::TlsDialer& tls) {
  host_ = address.ToString();
  const boost::asio::ip::tcp::endpoint endpoint(boost::asio::ip::make_address(route.host),
                                                route.port);
  error_code error;
  Socket& socket = stream_.socket();
  co_await socket.async_connect(endpoint, redirect_error(use_awaitable, error));
  if (error || timed_out_) co_return false;
  socket.non_blocking(true, error);
  socket.set_option(boost::asio::ip::tcp::no_delay(true), error);
  if (!tls.enabled()) co_return true;
  stream_ = tls.Dial(std::move(socket), address.host);
  co_return co_await Handshake();
}

Connection::Success Connection::Handshake() {
  using Status = tls::Stream::HandshakeStatus;
  for (;;) {
    const Status status = stream_.Handshake();
    if (status == Status::kDone || status == Status::kFailed) co_return status == Status::kDone;
    const auto event = status == Status::kWantsRead ? Socket::wait_read : Socket::wait_write;
    const bool ready = co_await Await(event);
    if (!ready) co_return false;
  }
}

bool Connection::IsReusable() {
  if (closes_ || timed_out_) return false;
  char byte = 0;
  error_code error;
  stream_.read_some(&byte, 1, error);
  return error == boost::asio::error::would_block;
}

Connection::Success Connection::Await(Socket::wait_type event) {
  error_code error;
  co_await stream_.socket().async_wait(event, redirect_error(use_awaitable, error));
  co_return !error && !timed_out_;
}

Connection::Success Connection::Send(const Request& request) {
  std::string text = request.method + ' ' + request.target + " HTTP/1.1\r\nHost: " + host_;
  for (const auto& [name, value] : request.headers) {
    text.append(kLineEnd).append(name).append(": ").append(value);
  }
  if (request.method != "GET") text += "\r\nContent-Length: " + std::to_string(request.body.size());
  text.append(kLineEnd).append(kLineEnd).append(request.body);
  for (std::string_view rest = text; !rest.empty();) {
    error_code error;
    rest.remove_prefix(stream_.write_some(rest.data(), rest.size(), error));
    if (!error) continue;
    if (error != boost::asio::error::would_block) co_return false;
    const bool ready = co_await Await(Socket::wait_write);
    if (!ready) co_return false;
  }
  co_return true;
}

Connection::Success Connection::ReceiveMore() {
  static std::array<char, 64 << 10> buffer;  // Only the run's loop uses it.
  for (;;) {
    error_code error;
    received_.append(buffer.data(), stream_.read_some(buffer.data(), buffer.size(), error));
    heard_ = heard_ || !error;
    if (error != boost::asio::error::would_block) co_return !error;
    const bool ready = co_await Await(Socket::wait_read);
    if (!ready) co_return false;
  }
}

Connection::Success Connection::ReadLine(std::string& line) {
  while (received_.find(kLineEnd) == std::string::npos) {
    const bool received = co_await ReceiveMore();
    if (!received) co_return false;
  }
  line = received_.substr(0, received_.find(kLineEnd));
  received_.erase(0, line.size() + kLineEnd.size());
  co_return true;
}

Connection::Success Connection::ReadBytes(std::size_t count, std::string& bytes) {
  while (received_.size() < count) {
    const bool received = co_await ReceiveMore();
    if (!received) co_return false;
  }
  bytes.append(received_, 0, count);
  received_.erase(0, count);
  co_return true;
}

Connection::Success Connection::ReadHead(Reply& reply) {
  constexpr std::string_view kVersion = "HTTP/1.1 ";
  std::string line;
  const bool has_status = co_await ReadLine(line);
  if (!has_status || !line.starts_with(kVersion)) co_return false;
  reply.status = static_cast<int>(std::strtol(line.c_str() + kVersion.size(), nullptr, 10));
  for (;;) {
    const bool has_line = co_await ReadLine(line);
    if (!has_line) co_return false;
    if (line.empty()) break;
    AddHeader(reply, line);
  }
  closes_ = reply.Header("connection") == "close";
  body_ended_ = false;
  co_return true;
}

Connection::Success Connection::ReadChunk(Reply& reply) {
  if (reply.Header("transfer-encoding") != "chunked") {
    const std::size_t length = std::strtoull(reply.Header("content-length").c_str(), nullptr, 10);
    body_ended_ = true;
    co_return co_await ReadBytes(length, reply.body);
  }
  std::string line;
  const bool has_line = co_await ReadLine(line);
  if (!has_line) co_return false;
  const std::size_t length = std::strtoull(line.c_str(), nullptr, 16);
  body_ended_ = length == 0;
  const bool has_bytes = co_await ReadBytes(length, reply.body);
  if (!has_bytes) co_return false;
  co_return co_await ReadLine(line);
}

Connection::Success Connection::ReadBody(Reply& reply) {
  while (!body_ended_) {
    const bool has_chunk = co_await ReadChunk(reply);
    if (!has_chunk) co_return false;
  }
  co_return true;
}

}  // namespace quorate::workload::http
