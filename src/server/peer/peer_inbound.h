// One incoming connection from a peer: says who it is, then sends messages.
#pragma once

#include <memory>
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
  const std::string& client_address() const { return client_address_; }
  const std::string& peer_address() const { return peer_address_; }
  bool accepts_gateways() const { return accepts_gateways_; }
  raft::Time accepted_at() const { return accepted_at_; }
  // Whether it may stay once more: true the first time.
  bool Spare() { return !std::exchange(spared_, true); }

 private:
  void OnFrame(const wire::Frame& frame) override;
  void OnPartialFrame() override;
  void OnBadFrame(wire::FrameStatus status, std::size_t length) override;
  void OnClosed(const std::string& why) override;
  void OnRefused(const std::string& why) override;

  void OnHello(const wire::Frame& frame);
  void HandOverToClients(const wire::Frame& hello);
  void OnRaft(const wire::Frame& frame);
  void OnSnapshot(const wire::Frame& frame);
  void OnPing(const wire::Frame& frame);
  // On the same peer's connection of that lane. Includes incomplete frames and, if the kernel
  // counts them, incomplete TLS records.
  std::uint64_t CountArrivedBytes(peer::Lane lane) const;
  void Answer(const Validation<HandshakeRejection>& verdict);

  PeerTransport& transport_;
  std::shared_ptr<Connection> connection_;  // null after a gateway has taken it
  const raft::Time accepted_at_;
  raft::NodeId from_ = raft::kNoNode;
  raft::Uuid uuid_;
  std::uint64_t boot_id_ = 0;
  std::uint32_t features_ = 0;
  peer::Lane lane_ = peer::CONTROL;
  std::string client_address_;
  std::string peer_address_;
  bool accepts_gateways_ = false;
  bool spared_ = false;
  bool refused_ = false;  // during the TLS handshake
};

}  // namespace quorate::server
