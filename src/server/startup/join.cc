#include "src/server/startup/join.h"

#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/write.hpp>
#include <chrono>
#include <format>
#include <future>
#include <string>
#include <thread>
#include <type_traits>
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

// One address of an entry of --join.
struct JoinTarget {
  HostPort entry;
  HostPort address;

  std::string ToString() const {
    return entry.ToString() + (entry == address ? "" : " (" + address.host + ")");
  }
};

struct JoinAnswer {
  JoinTarget target;
  storage::Result<peer::PeerHelloReply> reply;
};

// Fails with kIo if there is no reply, and with kInvalid if the reply is not a join reply.
storage::Result<peer::PeerHelloReply> RequestJoin(const JoinTarget& node, raft::NodeId id,
                                                  const TransportSecurity& security,
                                                  bool plaintext = false) {
  JoinConnection connection(security, plaintext);
  connection.Send(node.address, EncodeJoinRequest(id));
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
  return storage::Fail(storage::ErrorCode::kInvalid,
                       node.ToString() +
                           " does not support --join: it is a client address, or the node's "
                           "release is too old. Pass "
                           "a peer address, or upgrade that node (docs/operations/upgrades.md)");
}

// Calls `function` for all items at once, and returns the results in their order.
template <typename Item, typename Function>
auto MapInParallel(const std::vector<Item>& items, const Function& function) {
  using Result = std::invoke_result_t<Function, const Item&>;
  std::vector<std::future<Result>> futures;
  futures.reserve(items.size());
  for (const Item& item : items) futures.push_back(std::async(std::launch::async, function, item));
  std::vector<Result> results;
  results.reserve(items.size());
  for (auto& future : futures) results.push_back(future.get());
  return results;
}

// Asks every address of every entry, because a name may also list nodes that accept a connection
// but cannot answer, such as this one.
std::vector<JoinAnswer> CollectJoinAnswers(const ServerOptions& options,
                                           const TransportSecurity& security) {
  const auto ask_entry = [&](const HostPort& entry) {
    return MapInParallel(LookUpAndWait(entry, kJoinReplyTimeout), [&](const HostPort& address) {
      const JoinTarget target{entry, address};
      return JoinAnswer{target, RequestJoin(target, options.id, security)};
    });
  };
  std::vector<JoinAnswer> answers;
  for (const auto& of_entry : MapInParallel(options.join, ask_entry)) {
    answers.insert(answers.end(), of_entry.begin(), of_entry.end());
  }
  return answers;
}

// A name that lists both clusters may have an outdated record, so that failure is temporary.
std::unexpected<storage::Error> TwoClustersError(const JoinAnswer& one, const JoinAnswer& other) {
  const bool one_name = one.target.entry == other.target.entry;
  return storage::Fail(
      one_name ? storage::ErrorCode::kIo : storage::ErrorCode::kMismatch,
      std::format("--join lists nodes of two clusters: {} belongs to {}, and {} to {}",
                  one.target.ToString(), storage::Hex(one.reply->cluster_id()),
                  other.target.ToString(), storage::Hex(other.reply->cluster_id())));
}

// Asks all nodes once. Returns nullopt, and sets `reason`, if none admits this node yet.
storage::Result<std::optional<JoinInfo>> RequestJoinFromAll(const ServerOptions& options,
                                                            const TransportSecurity& security,
                                                            JoinResponder& responder,
                                                            std::string& reason) {
  std::optional<JoinInfo> join_info;
  const JoinAnswer* previous = nullptr;  // the last one with a reply
  for (const JoinAnswer& answer : CollectJoinAnswers(options, security)) {
    const auto& reply = answer.reply;
    if (!reply) {
      // A responder's reason is the most useful, and silence says the least.
      const bool silent = reply.error().code == storage::ErrorCode::kIo;
      if (previous == nullptr && (reason.empty() || !silent)) reason = reply.error().message;
      continue;
    }
    if (previous != nullptr && previous->reply->cluster_id() != reply->cluster_id()) {
      return TwoClustersError(*previous, answer);
    }
    previous = &answer;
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
