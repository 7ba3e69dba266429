#include "src/server/http/http_server.h"

#include <unistd.h>

#include <algorithm>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/post.hpp>
#include <utility>

namespace quorate::server {
namespace {

// Half of what the listener accepts in one turn.
constexpr std::size_t kMaxPendingConnections = 32;

// Returns a closed socket after an error.
boost::asio::ip::tcp::socket MoveSocket(boost::asio::ip::tcp::socket socket,
                                        boost::asio::io_context& to) {
  boost::asio::ip::tcp::socket moved(to);
  boost::system::error_code error;
  const auto protocol = socket.local_endpoint(error).protocol();
  const int descriptor = error ? -1 : socket.release(error);
  if (error) return moved;
  moved.assign(protocol, descriptor, error);
  if (error) ::close(descriptor);
  return moved;
}

}  // namespace

HttpServer::HttpServer(HttpCallbacks callbacks, std::size_t threads, const HttpLoad& load,
                       const Logger& log, HttpProfile profile)
    : settings_{
          .callbacks = std::move(callbacks), .profile = std::move(profile), .threads = threads},
      pending_(threads) {
  for (std::size_t number = 0; number < threads; ++number) {
    threads_.push_back(std::make_unique<HttpThread>(number, settings_, table_, load, log));
  }
}

storage::Status HttpServer::Start(std::unique_ptr<Listener> listener,
                                  const TransportSecurity& security) {
  settings_.security = security;
  listener_ = std::move(listener);
  SetLimits();
  auto started =
      listener_->Start([this](boost::asio::ip::tcp::socket socket) { Accept(std::move(socket)); });
  if (!started) return started;
  for (const auto& thread : threads_) thread->Start();
  running_ = true;
  return {};
}

void HttpServer::Stop() {
  if (!std::exchange(running_, false)) return;
  boost::asio::post(io(0), [this] { listener_->Stop(); });
  for (const auto& thread : threads_) thread->BeginStop();
  for (const auto& thread : threads_) thread->Join();
}

void HttpServer::SetLimits() {
  const HttpProfile& profile = settings_.profile;
  const std::size_t max_streams = load(0).max_streams;
  settings_.descriptor_limit = listener_->descriptor_limit();
  settings_.tls_bytes = settings_.security.options().enabled() ? kHttpTlsBytes : 0;
  const std::size_t affordable = load(0).NewAccount()->BudgetFor(memory::Budget::kConnections) /
                                 (profile.connection_bytes + settings_.tls_bytes);
  table_.SetLimit(
      std::min(affordable, profile.max_connections.value_or(max_streams + spare_connections_)));
  const std::size_t spare = std::min(spare_connections_, affordable / 2);
  settings_.request_limit = spare * kHttpMaxRequests / kHttpSpareConnections;
  for (const auto& thread : threads_) {
    thread->load().stream_limit = std::min(max_streams, affordable - spare);
    // The threads together overlook less than 3 % of the limit, which the spare connections cover.
    thread->load().requests.SetStep((settings_.request_limit / 32 / threads()) + 1);
  }
  const std::size_t handshakes = std::min(kHttpMaxQueuedHandshakes, table_.limit() / 4 + 1);
  const std::size_t share = std::max<std::size_t>(handshakes / threads(), 1);
  max_pending_ = std::clamp<std::size_t>(share / 2, 1, kMaxPendingConnections);
  settings_.few_handshakes = share - max_pending_ + 1;
}

void HttpServer::Accept(boost::asio::ip::tcp::socket socket) {
  constexpr auto kIdle = PortConnection::Stage::kIdle;
  // Closing two for each newcomer frees descriptors for the other ports too.
  const bool gives_way =
      settings_.profile.port == TransportSecurity::Port::kHttp && listener_->IsNearLimit(socket);
  if (gives_way && table_.EvictOldest(kIdle)) table_.EvictOldest(kIdle);
  if (next_ != 0) socket = MoveSocket(std::move(socket), io(next_));
  const auto record = std::make_shared<ConnectionRecord>(io(next_));
  const bool admitted = socket.is_open() && table_.Admit(record);
  load(0).CountRejection(HttpLoad::Limit::kConnections, table_.TakeRejections());
  if (!admitted) return;  // dropping the socket closes it
  Deal(std::move(socket), record);
  paused_ = !ChooseNextThread();
  if (paused_) listener_->Pause();
}

void HttpServer::Deal(boost::asio::ip::tcp::socket socket, const ConnectionTable::Record& record) {
  ++pending_[next_];
  auto on_ready = [this, thread = next_](std::size_t adopted) {
    boost::asio::dispatch(io(0), [this, thread, adopted] { OnReady(thread, adopted); });
  };
  boost::asio::dispatch(
      io(next_), [&thread = *threads_[next_], socket = std::move(socket), record,
                  on_ready]() mutable { thread.Adopt(std::move(socket), record, on_ready); });
}

void HttpServer::OnReady(std::size_t thread, std::size_t adopted) {
  pending_[thread] -= adopted;
  if (!paused_ || !ChooseNextThread()) return;
  paused_ = false;
  listener_->Resume();
}

// Returns false if no thread can take a connection.
bool HttpServer::ChooseNextThread() {
  for (std::size_t tried = 0; tried < threads(); ++tried) {
    next_ = (next_ + 1) % threads();
    if (pending_[next_] < max_pending_) return true;
  }
  return false;
}

}  // namespace quorate::server
