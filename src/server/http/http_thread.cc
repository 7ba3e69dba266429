#include "src/server/http/http_thread.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <chrono>
#include <format>
#include <utility>
#include <vector>

#include "src/gateway/message/replies.h"
#include "src/http_api/idempotency.h"
#include "src/server/http/connection_shares.h"
#include "src/server/http/http_limits.h"
#include "src/server/util/clock.h"
#include "src/server/util/worker.h"

namespace quorate::server {
namespace {

constexpr std::chrono::milliseconds kHttpStopTimeout{500};
constexpr std::chrono::seconds kHttpSweepInterval{1};
constexpr int kLoggedRejectionsPerSecond = 10;  // of the whole port
constexpr int kLoggedLoginsPerSecond = 10;      // of each thread

}  // namespace

HttpThread::HttpThread(std::size_t number, const HttpPortSettings& settings, ConnectionTable& table,
                       HttpLoad load, const Logger& log)
    : number_(number),
      settings_(settings),
      table_(table),
      log_(log),
      rejection_log_limit_(
          std::max(1, kLoggedRejectionsPerSecond / static_cast<int>(settings.threads))),
      login_log_limit_(kLoggedLoginsPerSecond),
      load_(std::move(load)) {
  load_.log_failed_login = [this](const boost::asio::ip::address& from, std::string_view reason) {
    LogFailedLogin(from, reason);
  };
}

void HttpThread::Start() {
  Sweep();
  thread_ = StartThread(settings_.profile.thread_name, [this] { io_.run(); });
}

void HttpThread::BeginStop() {
  boost::asio::post(io_, [this] {
    stopping_ = true;
    sweep_timer_.expires_after(kHttpStopTimeout);
    sweep_timer_.async_wait([this](const boost::system::error_code&) {
      // Closing keeps the reset that marks a truncated reply, which Asio's destructors would undo.
      ForEachConnection(&PortConnection::Close);
      io_.stop();
    });
    ForEachConnection(&PortConnection::Drain);
    if (load_.connections == 0) io_.stop();
  });
}

// Connections.

void HttpThread::Adopt(boost::asio::ip::tcp::socket socket, const ConnectionTable::Record& record,
                       std::function<void(std::size_t)> on_ready) {
  if (stopping_) return;
  Owner& owner = *this;
  const auto connection = std::make_shared<HttpConnection>(
      io_, owner, settings_.profile, load_,
      settings_.security.Accept(std::move(socket), settings_.profile.port));
  connection->position = connections_.insert(connections_.end(), connection);
  ++load_.connections;
  Attach(connection, record, kHttpConnectionBytes);
  OnStageChanged(*connection);
  connection->Start();
  ++unreported_;
  auto report = [this, on_ready = std::move(on_ready)] { on_ready(std::exchange(unreported_, 0)); };
  if (handshakes_.size() < settings_.few_handshakes) return report();
  handshakes_.WhenBelow(settings_.few_handshakes, std::move(report));
}

void HttpThread::Attach(const std::shared_ptr<PortConnection>& connection,
                        ConnectionTable::Record record, std::size_t overhead_bytes) {
  const std::size_t bytes = overhead_bytes + settings_.tls_bytes;
  const bool has_room = account_->Allows({memory::Purpose::kOverhead, bytes});
  connection->overhead = memory::Charge(has_room ? account_ : reserve_account_, bytes);
  connection->account().SetOverhead(bytes);
  connection->account().ObserveUser([record](const std::string& user) { record->SetUser(user); });
  record->connection = connection;
  connection->record = std::move(record);
}

void HttpThread::OnStageChanged(PortConnection& connection) {
  table_.SetStage(*connection.record, connection.stage());
}

void HttpThread::OnHandshakeFailed(const HttpConnection& connection, const tls::Stream& stream) {
  const std::string reason = stream.DescribeError({});
  LogRejection(connection.request(), reason);
  if (stream.rejected()) settings_.callbacks.on_tls_rejection(reason);
}

void HttpThread::OnHttp2(HttpConnection& connection, tls::Stream stream, std::string input) {
  Owner& owner = *this;
  const auto successor =
      settings_.profile.http2(number_, owner, std::move(stream), std::move(input));
  successor->position = connection.position;
  connection.overhead = {};
  Attach(successor, connection.record, settings_.profile.connection_bytes);  // both are idle
  *successor->position = successor;
  successor->Start();
}

void HttpThread::OnClosed(PortConnection& connection) {
  connection.overhead = {};
  connection.account().SetOverhead(0);
  table_.Remove(*connection.record);
  connections_.erase(connection.position);
  if (--load_.connections == 0 && stopping_) io_.stop();
}

// A timeout races with a client that polls at the same interval. It applies again from half of the
// limits, so that leaked connections do not use up the places, or the descriptors of other ports.
bool HttpThread::KeepsIdleConnections() const {
  return settings_.profile.keeps_idle_connections &&
         table_.size() <= std::min(table_.limit(), settings_.descriptor_limit) / 2 &&
         !account_->IsMemoryScarce();
}

// Iterates over a copy, because a visit may close any connection.
void HttpThread::ForEachConnection(const std::function<void(PortConnection&)>& visit) {
  for (const auto& connection : std::vector(connections_.begin(), connections_.end()))
    visit(*connection);
}

void HttpThread::Sweep() {
  const auto now = PortConnection::Clock::now();
  ForEachConnection([now](PortConnection& connection) { connection.Sweep(now); });
  const bool requests_full =
      !settings_.profile.max_connections && load_.requests.total() >= settings_.request_limit;
  if (requests_full || table_.size() >= table_.limit()) {
    ForEachConnection([now](PortConnection& connection) { connection.CloseIfStalled(now); });
  }
  table_.EvictExcess();
  load_.CountRejection(HttpLoad::Limit::kConnections, table_.TakeRejections());
  ReclaimMemory(now);
  sweep_timer_.expires_after(kHttpSweepInterval);
  sweep_timer_.async_wait([this](const boost::system::error_code& error) {
    if (!error && !stopping_) Sweep();
  });
}

// Closes stalled and surplus connections, the largest first, while memory is scarce.
void HttpThread::ReclaimMemory(PortConnection::Clock::time_point now) {
  if (!account_->IsMemoryScarce()) return;
  std::vector<std::pair<std::size_t, std::shared_ptr<PortConnection>>> holders;
  holders.reserve(connections_.size());
  for (const auto& connection : connections_)
    holders.emplace_back(connection->held_bytes(), connection);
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

Validation<const char*> HttpThread::ValidateAccess(const tls::Stream& stream,
                                                   const HttpRequest& request) {
  auto valid =
      settings_.security.ValidateHttpAccess(stream, request.path(), settings_.profile.port);
  if (valid) return valid;
  LogRejection(request, valid.error());
  settings_.callbacks.on_tls_rejection(valid.error());
  return valid;
}

Validation<HttpReply> HttpThread::ValidateHeader(const HttpConnection& connection, bool has_body) {
  const HttpRequest& request = connection.request();
  if (auto valid = ValidateAccess(connection.stream(), request); !valid) {
    return std::unexpected(gateway::ErrorReply(403, "FORBIDDEN", valid.error()));
  }
  return has_body ? settings_.callbacks.validate_body(number_, request) : Validation<HttpReply>();
}

HttpReply HttpThread::RejectForMemory(const HttpConnection& connection) {
  return RejectOverLimit(connection, HttpLoad::Limit::kMemory,
                         "this node holds too many requests and unread responses (--memory). "
                         "Retry later")
      .error();
}

Validation<HttpReply> HttpThread::ValidateCapacity(const HttpConnection& connection) {
  if (settings_.profile.max_connections) return {};
  if (connection.is_event_stream()) {
    if (load_.streams.total() < load_.stream_limit) return {};
    const bool by_memory = load_.stream_limit < load_.max_streams;
    return RejectOverLimit(
        connection, HttpLoad::Limit::kStreams,
        std::format("this node has reached its limit of {} event streams ({}). Use another node",
                    load_.stream_limit, by_memory ? "--memory" : "--max-http-streams"));
  }
  const std::size_t streams = std::min(load_.stream_limit, load_.streams.total());
  const std::size_t limit = settings_.request_limit + (load_.stream_limit - streams) / 2;
  if (load_.requests.total() < limit || settings_.profile.is_urgent(connection.request()))
    return {};
  if (IsFromSmallUser(connection.request())) return {};
  return RejectOverLimit(
      connection, HttpLoad::Limit::kRequests,
      std::format("this node has reached its limit of {} HTTP requests in flight. Retry later",
                  limit));
}

// The validator also charges the connection to its user, whom a new connection does not have yet.
bool HttpThread::IsFromSmallUser(const HttpRequest& request) const {
  return settings_.callbacks.validate_body(number_, request) && request.account->has_user() &&
         request.account->IsSmall(0);
}

void HttpThread::Serve(const HttpRequest& request, HttpReplyCallback respond) {
  settings_.callbacks.serve(number_, request, std::move(respond));
}

std::unexpected<HttpReply> HttpThread::RejectOverLimit(const HttpConnection& connection,
                                                       HttpLoad::Limit limit,
                                                       const std::string& reason) {
  load_.CountRejection(limit);
  LogRejection(connection.request(), reason);
  HttpReply reply = gateway::OverloadedReply(reason);
  if (!http_api::IsKeyedWrite(connection.request())) return std::unexpected(std::move(reply));
  return std::unexpected(http_api::IncludeEarlierAttempts(std::move(reply)));
}

void HttpThread::LogRejection(const HttpRequest& request, const std::string& reason) {
  std::uint64_t suppressed = 0;
  if (!rejection_log_limit_.Allow(BootTime(), suppressed)) return;
  log_.Warn("HTTP connection rejected", {{"remote", request.remote_address.to_string()},
                                         {"reason", reason},
                                         {"left_out", suppressed}});
}

void HttpThread::LogFailedLogin(const boost::asio::ip::address& from, std::string_view reason) {
  std::uint64_t suppressed = 0;
  if (!login_log_limit_.Allow(BootTime(), suppressed)) return;
  log_.Warn("authentication failed",
            {{"remote", from.to_string()}, {"reason", reason}, {"left_out", suppressed}});
}

}  // namespace quorate::server
