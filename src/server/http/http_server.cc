#include "src/server/http/http_server.h"

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <boost/asio/post.hpp>
#include <chrono>
#include <functional>
#include <utility>
#include <vector>

#include "src/gateway/message/replies.h"
#include "src/http_api/api.h"
#include "src/http_api/idempotency.h"
#include "src/server/http/connection_shares.h"
#include "src/server/http/http_limits.h"
#include "src/server/util/clock.h"
#include "src/server/util/worker.h"

namespace quorate::server {
namespace {

constexpr std::chrono::milliseconds kHttpStopTimeout{500};
constexpr std::chrono::seconds kHttpSweepInterval{1};

}  // namespace

storage::Status HttpServer::Start(std::unique_ptr<Listener> listener,
                                  const TransportSecurity& security) {
  security_ = security;
  SetLimits();
  listener_ = std::move(listener);
  auto started =
      listener_->Start([this](boost::asio::ip::tcp::socket socket) { Accept(std::move(socket)); });
  if (!started) return started;
  Sweep();
  thread_ = StartThread(profile_.thread_name, [this] { io_.run(); });
  return {};
}

void HttpServer::Stop() {
  if (!thread_.joinable()) return;
  boost::asio::post(io_, [this] {
    stopping_ = true;
    listener_->Stop();
    sweep_timer_.expires_after(kHttpStopTimeout);
    sweep_timer_.async_wait([this](const boost::system::error_code&) {
      // Closing keeps the reset that marks a truncated reply, which Asio's destructors would undo.
      ForEachConnection(&PortConnection::Close);
      io_.stop();
    });
    ForEachConnection(&PortConnection::Drain);
    if (load_.connections == 0) io_.stop();
  });
  thread_.join();
}

// Connections.

void HttpServer::SetLimits() {
  account_ = load_.NewAccount();
  reserve_account_ = load_.NewReserveAccount();
  tls_bytes_ = security_.options().enabled() ? kHttpTlsBytes : 0;
  const std::size_t affordable =
      account_->BudgetFor(memory::Budget::kConnections) / (profile_.connection_bytes + tls_bytes_);
  connection_limit_ = std::min(
      affordable, profile_.max_connections.value_or(load_.max_streams + spare_connections_));
  const std::size_t spare = std::min(spare_connections_, affordable / 2);
  load_.stream_limit = std::min(load_.max_streams, affordable - spare);
  request_limit_ = spare * kHttpMaxRequests / kHttpSpareConnections;
}

// At the limit, the connection that has been idle longest is closed, so that idle clients cannot
// lock out others, especially probes.
// If large users keep the last sixteenth busy, a few newcomers may exceed the limit until their
// users are known.
bool HttpServer::MakeRoom() {
  if (load_.connections < connection_limit_) return true;
  CloseExcess();
  const ConnectionCensus census = CountConnections(connections_);
  if (census.of_large_users > connection_limit_ - connection_limit_ / 16) {
    if (census.longest_idle != nullptr) {
      census.longest_idle->Close();
      return true;
    }
    if (load_.connections < connection_limit_ + kHttpFewConnections) return true;
  }
  return CloseOldest(Stage::kIdle) || CloseOldest(Stage::kIncomplete);
}

// A newcomer of a large user is closed itself, and one of a small user displaces another.
void HttpServer::CloseExcess() {
  while (load_.connections > connection_limit_) {
    const ConnectionCensus census = CountConnections(connections_);
    if (census.identified <= connection_limit_ || census.newest == nullptr) return;
    load_.CountRejection(HttpLoad::Limit::kConnections);
    (census.longest_idle != nullptr ? census.longest_idle : census.newest)->Close();
  }
}

void HttpServer::ChargeOverhead(PortConnection& connection, std::size_t bytes) {
  const bool has_room = account_->Allows({memory::Purpose::kOverhead, bytes});
  connection.overhead = memory::Charge(has_room ? account_ : reserve_account_, bytes);
  connection.account().SetOverhead(bytes);
}

void HttpServer::Accept(boost::asio::ip::tcp::socket socket) {
  // Closing two for each newcomer frees descriptors for the other ports too.
  const bool gives_way =
      profile_.port == TransportSecurity::Port::kHttp && listener_->IsNearLimit(socket);
  if (gives_way && CloseOldest(Stage::kIdle)) CloseOldest(Stage::kIdle);
  if (!MakeRoom()) {
    load_.CountRejection(HttpLoad::Limit::kConnections);
    return;  // dropping the socket closes it
  }
  Owner& owner = *this;
  const auto connection = std::make_shared<HttpConnection>(
      io_, owner, profile_, load_, security_.Accept(std::move(socket), profile_.port));
  PortConnection::List& list = connections(connection->stage());
  connection->position = list.insert(list.end(), connection);
  ChargeOverhead(*connection, kHttpConnectionBytes + tls_bytes_);
  ++load_.connections;
  connection->Start();
  const std::size_t max_queued = std::min(kHttpMaxQueuedHandshakes, connection_limit_ / 4 + 1);
  if (handshakes_.size() >= max_queued) {
    listener_->Pause();
    handshakes_.WhenBelow(max_queued, [this] { listener_->Resume(); });
  }
}

void HttpServer::OnStageChanged(PortConnection& connection, Stage before) {
  PortConnection::List& list = connections(connection.stage());
  list.splice(list.end(), connections(before), connection.position);
  if (connections(Stage::kIncomplete).size() > kHttpMaxIncomplete) CloseOldest(Stage::kIncomplete);
}

void HttpServer::OnHandshakeFailed(const HttpConnection& connection, const tls::Stream& stream) {
  const std::string reason = stream.DescribeError({});
  LogRejection(connection.request(), reason);
  if (stream.rejected()) on_tls_rejection_(reason);
}

void HttpServer::OnHttp2(HttpConnection& connection, tls::Stream stream, std::string input) {
  Owner& owner = *this;
  const auto successor = profile_.http2(owner, std::move(stream), std::move(input));
  successor->position = connection.position;  // both are idle
  connection.overhead = {};
  ChargeOverhead(*successor, profile_.connection_bytes + tls_bytes_);
  *successor->position = successor;
  successor->Start();
}

void HttpServer::OnClosed(PortConnection& connection) {
  connection.overhead = {};
  connection.account().SetOverhead(0);
  connections(connection.stage()).erase(connection.position);
  if (--load_.connections == 0 && stopping_) io_.stop();
}

// A timeout races with a client that polls at the same interval. It applies again from half of the
// limits, so that leaked connections do not use up the places, or the descriptors of other ports.
bool HttpServer::KeepsIdleConnections() const {
  return profile_.keeps_idle_connections &&
         load_.connections <= std::min(connection_limit_, listener_->descriptor_limit()) / 2 &&
         !account_->IsMemoryScarce();
}

// Returns false if no connection is in that stage.
bool HttpServer::CloseOldest(Stage stage) {
  PortConnection::List& list = connections(stage);
  if (list.empty()) return false;
  const auto served = std::ranges::find(list, false, &PortConnection::awaits_turn);
  const std::shared_ptr<PortConnection> oldest = served == list.end() ? list.front() : *served;
  oldest->Close();
  return true;
}

// Iterates over a copy, because a visit may close or move any connection.
void HttpServer::ForEachConnection(const std::function<void(PortConnection&)>& visit) {
  std::vector<std::shared_ptr<PortConnection>> all;
  all.reserve(load_.connections);
  for (const auto& list : connections_) all.insert(all.end(), list.begin(), list.end());
  for (const auto& connection : all) visit(*connection);
}

void HttpServer::Sweep() {
  const auto now = PortConnection::Clock::now();
  ForEachConnection([now](PortConnection& connection) { connection.Sweep(now); });
  const bool requests_full = !profile_.max_connections && load_.requests >= request_limit_;
  if (requests_full || load_.connections >= connection_limit_) {
    ForEachConnection([now](PortConnection& connection) { connection.CloseIfStalled(now); });
  }
  CloseExcess();
  ReclaimMemory(now);
  sweep_timer_.expires_after(kHttpSweepInterval);
  sweep_timer_.async_wait([this](const boost::system::error_code& error) {
    if (!error && !stopping_) Sweep();
  });
}

// Closes stalled and surplus connections, the largest first, while memory is scarce.
void HttpServer::ReclaimMemory(PortConnection::Clock::time_point now) {
  if (!account_->IsMemoryScarce()) return;
  std::vector<std::pair<std::size_t, std::shared_ptr<PortConnection>>> holders;
  for (const auto& list : connections_) {
    for (const auto& connection : list) holders.emplace_back(connection->held_bytes(), connection);
  }
  std::ranges::sort(holders, std::greater());
  for (const auto& [bytes, connection] : holders) {
    if (!account_->IsMemoryScarce()) return;
    if (!connection->account().Allows({memory::Purpose::kStalledTransfer, bytes})) {
      connection->CloseIfStalled(now);
    }
    if (IsSurplusConnection(*connection, now)) connection->Close();
  }
}

// Requests.

Validation<const char*> HttpServer::ValidateAccess(const tls::Stream& stream,
                                                   const HttpRequest& request) {
  auto valid = security_.ValidateHttpAccess(stream, request.path(), profile_.port);
  if (valid) return valid;
  LogRejection(request, valid.error());
  on_tls_rejection_(valid.error());
  return valid;
}

Validation<HttpReply> HttpServer::ValidateHeader(const HttpConnection& connection, bool has_body) {
  const HttpRequest& request = connection.request();
  if (auto valid = ValidateAccess(connection.stream(), request); !valid) {
    return tl::make_unexpected(gateway::ErrorReply(403, "FORBIDDEN", valid.error()));
  }
  return has_body ? validate_body_(request) : Validation<HttpReply>();
}

HttpReply HttpServer::RejectForMemory(const HttpConnection& connection) {
  return RejectOverLimit(connection, HttpLoad::Limit::kMemory,
                         "this node holds too many requests and unread responses (--memory). "
                         "Retry later")
      .value();
}

Validation<HttpReply> HttpServer::ValidateCapacity(const HttpConnection& connection) {
  if (profile_.max_connections) return {};
  if (connection.is_event_stream()) {
    if (load_.streams < load_.stream_limit) return {};
    const bool by_memory = load_.stream_limit < load_.max_streams;
    return RejectOverLimit(
        connection, HttpLoad::Limit::kStreams,
        fmt::format("this node has reached its limit of {} event streams ({}). Use another node",
                    load_.stream_limit, by_memory ? "--memory" : "--max-http-streams"));
  }
  const std::size_t limit = request_limit_ + (load_.stream_limit - load_.streams) / 2;
  if (load_.requests < limit || profile_.is_urgent(connection.request())) return {};
  if (IsFromSmallUser(connection.request())) return {};
  return RejectOverLimit(
      connection, HttpLoad::Limit::kRequests,
      fmt::format("this node has reached its limit of {} HTTP requests in flight. Retry later",
                  limit));
}

// The validator also charges the connection to its user, whom a new connection does not have yet.
bool HttpServer::IsFromSmallUser(const HttpRequest& request) const {
  return validate_body_(request) && request.account->has_user() && request.account->IsSmall(0);
}

void HttpServer::Serve(const HttpRequest& request, HttpReplyCallback respond) {
  handler_(request, std::move(respond));
}

tl::unexpected<HttpReply> HttpServer::RejectOverLimit(const HttpConnection& connection,
                                                      HttpLoad::Limit limit,
                                                      const std::string& reason) {
  load_.CountRejection(limit);
  LogRejection(connection.request(), reason);
  HttpReply reply = gateway::OverloadedReply(reason);
  if (!http_api::IsKeyedWrite(connection.request())) return tl::make_unexpected(std::move(reply));
  return tl::make_unexpected(http_api::IncludeEarlierAttempts(std::move(reply)));
}

void HttpServer::LogRejection(const HttpRequest& request, const std::string& reason) {
  std::uint64_t suppressed = 0;
  if (!rejection_log_limit_.Allow(BootTime(), suppressed)) return;
  log_.Warn("HTTP connection rejected", {{"remote", request.remote_address.to_string()},
                                         {"reason", reason},
                                         {"left_out", suppressed}});
}

}  // namespace quorate::server
