// One outgoing connection to one peer: dialled, greeted, and redialled with back-off when it
// breaks.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "client/common/dialer.h"
#include "src/server/net/connection.h"
#include "src/server/peer/peer_transport.h"

namespace quorate::server {

class PeerLane final : private ConnectionEvents {
 public:
  // Receives the boot ID of each process of this cluster that answers as the peer.
  using OnAnswer = std::function<void(std::uint64_t boot_id)>;

  // `addresses`: one or more; each time that one fails, the next is tried.
  PeerLane(PeerContext& context, raft::NodeId peer, const std::vector<HostPort>& addresses,
           peer::Lane lane, OnAnswer on_answer);
  ~PeerLane() override;

  void Dial();
  // From the next time it dials. The address that last worked stays as a fallback until a new one
  // has answered, so that a mistyped `member move` can still be undone.
  // The last `announced` addresses are known only from a hello.
  void SetAddresses(const std::vector<HostPort>& addresses, std::size_t announced = 0);
  // The peer has just dialled us, so it is there: do not wait out the back-off.
  void Nudge();
  // The peer is about to start listening, so the lane dials now and retries quickly.
  void RestartBackoff();
  // Gives the connection up, and returns false, if the peer's release is too old for the cluster.
  bool CheckRelease();

  // The address that last worked, or else the first one.
  HostPort address() const { return reached_.value_or(addresses_.front()); }
  // The other end of the open connection.
  const boost::asio::ip::tcp::endpoint& remote() const { return remote_; }
  bool open() const { return state_ == State::kOpen; }
  std::size_t queued_bytes() const { return connection_ ? connection_->queued_bytes() : 0; }
  LaneSample Sample();
  // Keeps a transfer from delaying the heartbeats that share its network path.
  void AvoidDeepQueue(const LaneSample& sample);
  // Closes an open connection with whatever is queued on it, and dials again.
  void Replace(const char* reason);
  // False if the queue is full: the message was dropped. Not open: dropped as well, but the core
  // knows already.
  bool Send(const raft::Message& message, const ReadOrigins& askers);
  // If the peer's release knows pings.
  void Ping();
  // What finds no room is dropped: its receiver asks again.
  void Send(const SnapshotMessage& message);

 private:
  enum class State { kWaiting, kDialling, kGreeting, kOpen };
  struct Target {
    HostPort address;
    std::size_t failures = 0;  // so far, so that the name's address that last worked stays first
    std::string logged{};
  };

  // What was begun in an earlier attempt, or by a lane that is gone, does nothing any more.
  auto Current() const {
    return [attempt = attempt_, number = *attempt_] { return *attempt == number; };
  }
  Target& target() { return targets_[target_]; }

  void OnFrame(const wire::Frame& frame) override;
  void OnBadFrame(wire::FrameStatus status, std::size_t length) override;
  void OnClosed(const std::string& why) override;
  void OnRefused(const std::string& why) override;

  void Greet(Dialer::Socket socket);
  void AwaitReply(std::chrono::seconds timeout);
  void OnHelloReply(const peer::PeerHelloReply& reply);
  void OnVerdict(const peer::PeerHelloReply& reply);
  void OnPong(const wire::Frame& frame);
  void GiveUp(const std::string& why, LinkRejection rejection = {});
  void LogOnce(const std::string& state, bool warn);

  PeerContext& context_;
  const raft::NodeId peer_;
  const peer::Lane lane_;
  const OnAnswer on_answer_;
  State state_ = State::kWaiting;
  std::vector<HostPort> addresses_;
  std::size_t announced_ = 0;
  HostPort dialled_;
  boost::asio::ip::tcp::endpoint remote_;
  bool trusted_ = false;  // whether the process at `dialled_` speaks for the peer
  std::optional<HostPort> reached_;
  std::vector<Target> targets_;  // of `addresses_`, then the fallback
  std::size_t target_ = 0;  // the one that is dialled, or connected
  const std::shared_ptr<std::uint64_t> attempt_ = std::make_shared<std::uint64_t>(0);
  raft::Duration backoff_;
  std::chrono::seconds handshake_timeout_;
  peer::PeerHello hello_;  // of the latest attempt
  std::minstd_rand random_;
  boost::asio::steady_timer timer_;  // the back-off, then the limit on the handshake
  Dialer dialer_;
  std::shared_ptr<Connection> connection_;
  bool plain_ = false;  // dials so next: the peer did not know TLS
  std::uint32_t peer_features_ = 0;  // raft::kFeatureVersion at its other end
  std::uint64_t breaks_ = 0;         // open connections that were lost
  std::uint64_t handshake_bytes_ = 0;
  std::uint64_t acknowledged_ = 0;   // LaneSample::acknowledged
};

}  // namespace quorate::server
