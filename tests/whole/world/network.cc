#include "tests/whole/world/network.h"

#include <algorithm>
#include <cerrno>
#include <utility>

namespace quorate::whole {
namespace {

// The kernel's default range, which the harness avoids.
constexpr std::uint64_t kFirstEphemeralPort = 32'768;
constexpr std::uint64_t kEphemeralPorts = 61'000 - kFirstEphemeralPort;
constexpr std::uint64_t kSplitOneIn = 64;
constexpr std::uint64_t kLateOneIn = 2'000;
constexpr Time kMaxLateness = 20ms;

void Reset(Socket& socket) {
  const Socket::State old = std::exchange(socket.state, Socket::State::kBroken);
  if (old == Socket::State::kConnecting) socket.error = ECONNREFUSED;
  if (old == Socket::State::kConnected) socket.error = socket.received_fin ? EPIPE : ECONNRESET;
}

}  // namespace

bool Network::Bind(Descriptor& descriptor, std::uint16_t port) {
  if (listeners_.contains(port)) return false;
  while (port == 0 || listeners_.contains(port)) {
    port = static_cast<std::uint16_t>(kFirstEphemeralPort + ports_assigned_++ % kEphemeralPorts);
  }
  descriptor.socket().port = port;
  return true;
}

bool Network::Listen(Descriptor& descriptor) {
  Socket& socket = descriptor.socket();
  if (socket.port == 0) Bind(descriptor, 0);
  if (listeners_.emplace(socket.port, &descriptor).first->second != &descriptor) return false;
  socket.state = Socket::State::kListening;
  return true;
}

void Network::Connect(Descriptor& descriptor, std::uint16_t port) {
  Socket& socket = descriptor.socket();
  if (socket.port == 0) Bind(descriptor, 0);
  socket.state = Socket::State::kConnecting;
  socket.peer_port = port;
  Transmit(descriptor, Packet::Type::kSyn);
}

std::size_t Network::Send(Descriptor& descriptor, std::string_view bytes) {
  Socket& socket = descriptor.socket();
  bytes = bytes.substr(0, socket.window);
  if (bytes.empty()) return 0;
  socket.window -= bytes.size();
  const std::size_t split = chance_.OneIn(kSplitOneIn) ? chance_.Below(bytes.size()) : 0;
  if (split > 0) Transmit(descriptor, Packet::Type::kData, bytes.substr(0, split));
  Transmit(descriptor, Packet::Type::kData, bytes.substr(split));
  return bytes.size();
}

void Network::Consume(Descriptor& descriptor, std::size_t bytes) {
  descriptor.socket().received.erase(0, bytes);
  Descriptor* const peer = descriptors_.Find(descriptor.socket().peer);
  if (peer == nullptr) return;
  if (peer->socket().window == 0) descriptors_.Notify(*peer);
  peer->socket().window += bytes;
}

void Network::SendFin(Descriptor& descriptor) {
  if (!std::exchange(descriptor.socket().sent_fin, true)) Transmit(descriptor, Packet::Type::kFin);
}

void Network::Close(Descriptor& descriptor) {
  const Socket& socket = descriptor.socket();
  if (socket.state == Socket::State::kListening) listeners_.erase(socket.port);
  for (const DescriptorId waiting : socket.backlog) Close(*descriptors_.Find(waiting));
  if (socket.state == Socket::State::kConnected) {
    const bool aborted =
        socket.resets_on_close || !socket.received.empty() || descriptor.owner == nullptr;
    aborted ? Transmit(descriptor, Packet::Type::kReset) : SendFin(descriptor);
  }
  descriptors_.Remove(descriptor);
}

Time Network::NextArrival() {
  const Time jitter = chance_.OneIn(kLateOneIn) ? kMaxLateness : latency_;
  return clock_.now() + latency_ + chance_.Below(jitter);
}

void Network::Transmit(Descriptor& from, Packet::Type type, std::string_view data) {
  Socket& socket = from.socket();
  socket.last_arrival = std::max(socket.last_arrival, NextArrival());
  in_flight_.emplace(socket.last_arrival, Packet{type, from.id, socket.peer, SharedString(data)});
}

Time Network::DeliverDue() {
  while (!in_flight_.empty()) {
    if (in_flight_.begin()->first > clock_.now()) return in_flight_.begin()->first;
    Deliver(in_flight_.extract(in_flight_.begin()).mapped());
  }
  return kNever;
}

bool Network::Admit(DescriptorId client) {
  Descriptor* const caller = descriptors_.Find(client);
  const auto listener = listeners_.find(caller != nullptr ? caller->socket().peer_port : 0);
  if (listener == listeners_.end()) return false;
  Descriptor& server = descriptors_.Add(nullptr, Socket{.state = Socket::State::kConnected,
                                                        .port = listener->first,
                                                        .peer_port = caller->socket().port,
                                                        .peer = client,
                                                        .window = window_});
  Transmit(server, Packet::Type::kSynAck);
  listener->second->socket().backlog.push_back(server.id);
  descriptors_.Notify(*listener->second);
  return true;
}

void Network::Deliver(const Packet& packet) {
  using enum Packet::Type;
  if (packet.type == kSyn && Admit(packet.from)) return;
  Descriptor* const target = descriptors_.Find(packet.to);
  if (target == nullptr) {
    if (packet.type == kFin || packet.type == kReset) return;
    in_flight_.emplace(NextArrival(), Packet{kReset, packet.to, packet.from});
    return;
  }
  Socket& socket = target->socket();
  if (socket.state == Socket::State::kBroken) return;
  if (packet.type == kSynAck) {
    socket.state = Socket::State::kConnected;
    socket.peer = packet.from;
    socket.window = window_;
  }
  if (packet.type == kFin) socket.received_fin = true;
  if (packet.type == kReset) Reset(socket);
  socket.received += packet.data;
  descriptors_.Notify(*target);
}

}  // namespace quorate::whole
