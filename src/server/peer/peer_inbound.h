// One incoming connection from a peer: says who it is, then sends messages.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "src/server/net/connection.h"
#include "src/server/peer/peer_transport.h"

namespace quorate::server {

class PeerInbound final : private ConnectionEvents {
 public:
  PeerInbound(PeerTransport& transport, std::shared_ptr<Connection> connection, raft::Time now);
  ~PeerInbound() override;
  void Start() { connection_->Start(*this); }

  bool greeted() const { return from_ != raft::kNoNode; }
  raft::NodeId from() const { return from_; }
  const raft::Uuid& uuid() const { return uuid_; }
  std::uint64_t boot_id() const { return boot_id_; }
  std::uint32_t features() const { return features_; }  // of its release
  peer::Lane lane() const { return lane_; }
  raft::Time accepted_at() const { return accepted_at_; }
  // Whether it may stay once more: true the first time.
  bool Spare() { return !std::exchange(spared_, true); }

  // A hello is held until its sender is confirmed (admission.h). The two calls may destroy *this.
  bool held() const { return held_.has_value(); }
  void AdmitIfConfirmed();
  void ContinueHold();  // once per kLinkTick

 private:
  struct HeldHello {
    peer::PeerHello hello;
    std::uint64_t pongs = 0;  // from the member's address, before the hello
    raft::Duration waited{0};
  };

  void OnFrame(const wire::Frame& frame) override;
  void OnPartialFrame() override;
  void OnBadFrame(wire::FrameStatus status, std::size_t length) override;
  void OnClosed(const std::string& why) override;
  void OnRefused(const std::string& why) override;

  void OnHello(const wire::Frame& frame);
  void Hold(const peer::PeerHello& hello);
  void Admit(const peer::PeerHello& hello);
  void Reject(const peer::PeerHello& hello, const HandshakeRejection& rejection);
  void ReportStranger(const peer::PeerHello& hello, const HandshakeRejection& rejection);
  void HandOverToClients(const wire::Frame& hello);
  void OnRaft(const wire::Frame& frame);
  void OnSnapshot(const wire::Frame& frame);
  void OnPing(const wire::Frame& frame);
  // On the same peer's connection of that lane. Includes incomplete frames and, if the kernel
  // counts them, incomplete TLS records.
  std::uint64_t CountArrivedBytes(peer::Lane lane) const;
  void Answer(const Validation<HandshakeRejection>& verdict, bool pending = false);

  PeerTransport& transport_;
  std::shared_ptr<Connection> connection_;  // null after a gateway has taken it
  const raft::Time accepted_at_;
  raft::NodeId from_ = raft::kNoNode;
  raft::Uuid uuid_;
  std::uint64_t boot_id_ = 0;
  std::uint32_t features_ = 0;
  peer::Lane lane_ = peer::CONTROL;
  std::optional<HeldHello> held_;
  bool spared_ = false;
  bool refused_ = false;  // during the TLS handshake
};

}  // namespace quorate::server
