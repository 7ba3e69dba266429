#include "src/server/startup/join.h"

#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/write.hpp>
#include <chrono>
#include <future>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "client/proto/frame.h"
#include "src/server/net/blocking_dial.h"
#include "src/server/net/transport_security.h"
#include "src/server/proto/peer.pb.h"
#include "src/server/startup/join_responder.h"
#include "storage/files/checksummed_text.h"

namespace quorate::server {
namespace {

using Tcp = boost::asio::ip::tcp;
using boost::system::error_code;

constexpr std::chrono::seconds kJoinReplyTimeout{2};
constexpr std::chrono::milliseconds kJoinRetryInterval{500};

std::string EncodeJoinRequest(raft::NodeId id) {
  peer::PeerHello hello;
  hello.set_protocol(wire::kProtocolVersion);
  hello.set_from(id);
  hello.set_feature_version(raft::kFeatureVersion);
  hello.set_join(true);
  std::string out;
  wire::AppendFrame(out, wire::FrameType::kPeerHello, 0, 0, hello, std::string_view());
  return out;
}

// Sends one join request on its own connection.
class JoinConnection {
 public:
  JoinConnection(const TransportSecurity& security, bool plaintext)
      : security_(security), plaintext_(plaintext) {}

  // Blocks until a frame arrives, the connection fails or the timeout expires.
  void Send(const HostPort& node, std::string request) {
    request_ = std::move(request);
    auto connected = DialAndWait(io_, node, kJoinReplyTimeout);
    if (!connected) {
      failure_ = connected.error();
      return;
    }
    stream_ = tls::Stream(*std::move(connected));
    Handshake();
    io_.run_for(kJoinReplyTimeout);
  }

  const std::string& failure() const { return failure_; }
  // True if the TLS handshake failed because the node speaks plaintext.
  bool peer_is_plaintext() const { return stream_.peer_is_plaintext(); }
  const std::string& received() const { return received_; }

 private:
  void Handshake() {
    stream_ = security_.Dial(std::move(stream_.socket()), raft::kNoNode, plaintext_);
    stream_.AsyncHandshake([this](const error_code& failed) { failed ? Fail(failed) : Write(); });
  }
  void Write() {
    boost::asio::async_write(
        stream_, boost::asio::buffer(request_),
        [this](const error_code& failed, std::size_t) { failed ? Fail(failed) : Read(); });
  }
  void Read() {
    stream_.async_read_some(
        boost::asio::buffer(buffer_), [this](const error_code& failed, std::size_t bytes) {
          if (failed) return Fail(failed);
          received_.append(buffer_.data(), bytes);
          wire::Frame frame;
          std::size_t needed = 0;
          const auto status = wire::ParseFrame(received_, wire::kMaxHeaderBytes, frame, needed);
          if (status == wire::FrameStatus::kIncomplete) Read();
        });
  }
  void Fail(const error_code& error) { failure_ = stream_.DescribeError(error); }

  const TransportSecurity& security_;
  const bool plaintext_;
  boost::asio::io_context io_;
  tls::Stream stream_{Tcp::socket(io_)};
  std::string request_;
  std::array<char, 4096> buffer_{};
  std::string received_;
  std::string failure_ = "no response within 2 s";
};

// Fails with kIo if there is no reply, and with kInvalid if the reply is not a join reply.
storage::Result<peer::PeerHelloReply> RequestJoin(const HostPort& node, raft::NodeId id,
                                                  const TransportSecurity& security,
                                                  bool plaintext = false) {
  JoinConnection connection(security, plaintext);
  connection.Send(node, EncodeJoinRequest(id));
  if (connection.peer_is_plaintext() && security.may_dial_plaintext())
    return RequestJoin(node, id, security, true);
  wire::Frame frame;
  std::size_t needed = 0;
  const auto status = wire::ParseFrame(connection.received(), wire::kMaxHeaderBytes, frame, needed);
  if (status == wire::FrameStatus::kIncomplete) {
    return storage::Fail(storage::ErrorCode::kIo,
                         node.ToString() + " is not responding: " + connection.failure());
  }
  peer::PeerHelloReply reply;
  const bool valid =
      status == wire::FrameStatus::kComplete && frame.type == wire::FrameType::kPeerHello &&
      reply.ParseFromArray(frame.header.data(), static_cast<int>(frame.header.size()));
  if (valid && reply.cluster_id() != 0) return reply;
  return storage::Fail(
      storage::ErrorCode::kInvalid,
      node.ToString() +
          " does not support --join: it is a client address, or the node runs an older release");
}

// Asks all nodes once, in parallel. Returns nullopt, and sets `reason`, if none admits this node
// yet.
storage::Result<std::optional<JoinInfo>> RequestJoinFromAll(const ServerOptions& options,
                                                            const TransportSecurity& security,
                                                            JoinResponder& responder,
                                                            std::string& reason) {
  std::optional<JoinInfo> join_info;
  std::pair<std::string, std::uint64_t> first;  // the first responder and its cluster ID
  std::vector<std::future<storage::Result<peer::PeerHelloReply>>> replies;
  replies.reserve(options.join.size());
  for (const HostPort& node : options.join) {
    replies.push_back(std::async(std::launch::async, [&node, &options, &security] {
      return RequestJoin(node, options.id, security);
    }));
  }
  for (std::size_t i = 0; i < replies.size(); ++i) {
    const HostPort& node = options.join[i];
    const auto reply = replies[i].get();
    if (!reply) {
      if (first.first.empty())
        reason = reply.error().message;  // a responder's reason is more useful
      continue;
    }
    if (first.first.empty()) first = {node.ToString(), reply->cluster_id()};
    if (first.second != reply->cluster_id()) {
      return storage::Fail(
          storage::ErrorCode::kMismatch,
          fmt::format("--join lists nodes of two clusters: {} belongs to {}, and {} to {}",
                      first.first, storage::Hex(first.second), node.ToString(),
                      storage::Hex(reply->cluster_id())));
    }
    responder.SetCluster(reply->cluster_id());
    if (reply->refusal() == peer::NONE) {
      join_info = {.cluster_id = reply->cluster_id(), .origin = reply->origin()};
    } else {
      reason = reply->message();
    }
  }
  return join_info;
}

}  // namespace

storage::Result<JoinInfo> WaitToJoin(const ServerOptions& options, Logger& log,
                                     StartupProgress& progress) {
  const auto security = TransportSecurity::Open(options.tls, options.id);
  if (!security) return storage::Forward(security);
  JoinResponder responder(options, *security);
  for (std::string logged;; std::this_thread::sleep_for(kJoinRetryInterval)) {
    if (const auto reloaded = security->ReloadIfStable(); !reloaded) {
      log.Error("certificate reload failed: the new certificate is not good, keeping the old one",
                {{"reason", reloaded.error()}});
    }
    std::string reason;
    const auto join_info = RequestJoinFromAll(options, *security, responder, reason);
    if (!join_info) return storage::Forward(join_info);
    if (*join_info) return **join_info;
    if (std::exchange(logged, reason) == reason) continue;
    log.Warn("waiting to join the cluster", {{"reason", reason}});
    progress.SetActivity("waiting to join the cluster (" + reason + ")");
  }
}

}  // namespace quorate::server
