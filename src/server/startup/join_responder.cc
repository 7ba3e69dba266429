#include "src/server/startup/join_responder.h"

#include <array>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <chrono>
#include <string>
#include <utility>

#include "client/proto/frame.h"
#include "src/server/proto/peer.pb.h"
#include "src/server/util/worker.h"

namespace quorate::server {

// One connection, which reads a handshake and rejects it if it comes from another cluster.
class JoinResponder::Exchange : public std::enable_shared_from_this<Exchange> {
 public:
  static constexpr std::size_t kMaxOpen = 32;

  Exchange(JoinResponder& responder, tls::Stream stream)
      : responder_(responder), stream_(std::move(stream)), timer_(responder.io_) {
    ++responder_.exchanges_;
  }
  ~Exchange() { --responder_.exchanges_; }
  Exchange(const Exchange&) = delete;
  Exchange& operator=(const Exchange&) = delete;

  void Start() {
    timer_.expires_after(kTimeout);
    timer_.async_wait([weak = weak_from_this()](const ErrorCode&) {
      if (const auto self = weak.lock()) self->stream_.Close();
    });
    stream_.AsyncHandshake([self = shared_from_this()](const ErrorCode& error) {
      if (!error) self->Read();
    });
  }

 private:
  using ErrorCode = boost::system::error_code;
  static constexpr std::chrono::seconds kTimeout{2};

  void Read() {
    stream_.async_read_some(boost::asio::buffer(buffer_),
                            [self = shared_from_this()](const ErrorCode& error, std::size_t bytes) {
                              if (!error) self->OnRead(bytes);
                            });
  }

  void OnRead(std::size_t bytes) {
    received_.append(buffer_.data(), bytes);
    wire::Frame frame;
    std::size_t needed = 0;
    const auto status = wire::ParseFrame(received_, wire::kMaxHeaderBytes, frame, needed);
    if (status == wire::FrameStatus::kIncomplete) return Read();
    peer::PeerHello hello;
    const bool valid =
        status == wire::FrameStatus::kComplete && frame.type == wire::FrameType::kPeerHello &&
        hello.ParseFromArray(frame.header.data(), static_cast<int>(frame.header.size()));
    const std::uint64_t awaited = responder_.cluster_id_;
    if (valid && !hello.join() && awaited != 0 && hello.cluster_id() != awaited) Reject(awaited);
  }

  // The reply has no UUID, because this node has no data directory yet.
  void Reject(std::uint64_t cluster_id) {
    peer::PeerHelloReply reply;
    reply.set_refusal(peer::WRONG_CLUSTER);
    reply.set_message("the node is waiting to join another cluster. Check its --join");
    reply.set_cluster_id(cluster_id);
    wire::AppendFrame(reply_, wire::FrameType::kPeerHello, wire::kFlagReply, 0, reply,
                      std::string_view());
    boost::asio::async_write(stream_, boost::asio::buffer(reply_),
                             [self = shared_from_this()](const ErrorCode&, std::size_t) {});
  }

  JoinResponder& responder_;
  tls::Stream stream_;
  boost::asio::steady_timer timer_;
  std::array<char, 4096> buffer_{};
  std::string received_;
  std::string reply_;
};

JoinResponder::JoinResponder(const ServerOptions& options, const TransportSecurity& security) {
  auto listener = Listener::Bind(io_, options.peer_address, "--peer-addr");
  if (!listener) return;
  listener_ = std::move(*listener);
  const auto listening = listener_->Start([this, &security](boost::asio::ip::tcp::socket socket) {
    if (exchanges_ >= Exchange::kMaxOpen) return;
    auto stream = security.Accept(std::move(socket), TransportSecurity::Port::kPeers);
    std::make_shared<Exchange>(*this, std::move(stream))->Start();
  });
  if (listening) thread_ = StartThread("join", [this] { io_.run(); });
}

JoinResponder::~JoinResponder() {
  io_.stop();
  if (thread_.joinable()) thread_.join();
}

}  // namespace quorate::server
