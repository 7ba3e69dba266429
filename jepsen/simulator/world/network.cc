#include "jepsen/simulator/world/network.h"

#include <algorithm>
#include <cerrno>
#include <utility>

namespace quorate::whole {
namespace {

// The kernel's default range, which the harness avoids.
constexpr std::uint64_t kFirstEphemeralPort = 32'768;
constexpr std::uint64_t kEphemeralPorts = 61'000 - kFirstEphemeralPort;
constexpr std::uint64_t kSplitOneIn = 64;
constexpr Time kMaxLateness = 20ms;
// Each further attempt waits about twice as long, as on Linux.
constexpr Time kFirstRetransmission = 200ms;
constexpr Time kFirstSynRetransmission = 1s;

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
  machines_[socket.port] = descriptor.owner->machine;
  return true;
}

void Network::Connect(Descriptor& descriptor, std::uint16_t port) {
  Socket& socket = descriptor.socket();
  if (socket.port == 0) Bind(descriptor, 0);
  socket.state = Socket::State::kConnecting;
  socket.peer_port = port;
  socket.route = {descriptor.owner->machine, machines_[port], port};
  Transmit(descriptor, Packet::Type::kSyn);
}

std::size_t Network::Send(Descriptor& descriptor, std::string_view bytes) {
  Socket& socket = descriptor.socket();
  bytes = bytes.substr(0, socket.window);
  if (bytes.empty()) return 0;
  socket.window -= bytes.size();
  socket.traffic.written_bytes += bytes.size();
  const std::size_t split = chance_.OneIn(kSplitOneIn) ? chance_.Below(bytes.size()) : 0;
  if (split > 0) Transmit(descriptor, Packet::Type::kData, bytes.substr(0, split));
  Transmit(descriptor, Packet::Type::kData, bytes.substr(split));
  return bytes.size();
}

void Network::Consume(Descriptor& descriptor, std::size_t bytes) {
  descriptor.socket().received.erase(0, bytes);
  descriptor.socket().traffic.read_bytes += bytes;
  Acknowledge(descriptor.socket());
  Descriptor* const peer = descriptors_.Find(descriptor.socket().peer);
  if (peer == nullptr) return;
  if (peer->socket().window == 0) descriptors_.Notify(*peer);
  peer->socket().window += bytes;
}

void Network::SendFin(Descriptor& descriptor) {
  if (!std::exchange(descriptor.socket().sent_fin, true)) Transmit(descriptor, Packet::Type::kFin);
}

void Network::Close(Descriptor& descriptor, bool silently) {
  const Socket& socket = descriptor.socket();
  if (socket.state == Socket::State::kListening) listeners_.erase(socket.port);
  for (const DescriptorId waiting : socket.backlog) Close(*descriptors_.Find(waiting), silently);
  if (socket.state == Socket::State::kConnected && !silently) {
    const bool aborted =
        socket.resets_on_close || !socket.received.empty() || descriptor.owner == nullptr;
    aborted ? Transmit(descriptor, Packet::Type::kReset) : SendFin(descriptor);
  }
  descriptors_.Remove(descriptor);
}

Time Network::NextArrival() {
  const Time jitter = chance_.OneIn(late_one_in_) ? kMaxLateness : latency_;
  return clock_.now() + latency_ + chance_.Below(jitter);
}

Time Network::RoundTrip(const Route& route) {
  return 2 * latency_ + links_.Of(route).delay + links_.Of({route.to, route.from}).delay;
}

void Network::Transmit(Descriptor& from, Packet::Type type, std::string_view data) {
  const Route& route = from.socket().route;
  Packet packet{type, from.id, from.socket().peer, route, SharedString(data)};
  const bool busy = bottlenecks_.contains({route.from, route.to});
  if (!busy && links_.Of(route).bytes_per_second == 0) return Depart(std::move(packet), 0s);
  Bottleneck& bottleneck = bottlenecks_[{route.from, route.to}];
  if (type == Packet::Type::kReset) bottleneck.Discard(from.id);
  bottleneck.Add(std::move(packet));
  if (!busy) ServeBottleneck(route);
}

void Network::ServeBottleneck(const Route& route) {
  const auto bottleneck = bottlenecks_.find(std::pair(route.from, route.to));
  if (bottleneck->second.empty()) {
    bottlenecks_.erase(bottleneck);
    return;
  }
  Link& link = links_.Of(route);
  Time busy{0};
  for (Packet& packet : bottleneck->second.TakeTurn(link.bytes_per_second)) {
    if (link.bytes_per_second != 0)
      busy += Time(1s) * std::ssize(packet.data) / link.bytes_per_second;
    link.carried_bytes += packet.data.size();
    Depart(std::move(packet), busy);
  }
  in_flight_.emplace(clock_.now() + busy, Packet{Packet::Type::kLinkFree, 0, 0, route});
}

void Network::Depart(Packet packet, Time wait) {
  if (Descriptor* const sender = descriptors_.Find(packet.from)) {
    sender->socket().traffic.data_segments += packet.segments();
    sender->socket().traffic.departed_bytes += packet.data.size();
  }
  Time& arrival = last_arrivals_[packet.from];
  arrival = std::max(arrival, NextArrival() + wait + links_.Delay(packet.route));
  in_flight_.emplace(arrival, std::move(packet));
}

Passage Network::Pass(const Packet& packet) {
  if (silenced_.contains(packet.from)) return Passage::kDropped;
  Descriptor* const target = descriptors_.Find(packet.to);
  if (target != nullptr && packet.data.size() > target->socket().max_packet)
    return Passage::kDropped;
  return links_.Pass(packet.route, packet.data.size());
}

// Half of the window stands for the receiver's buffer, and the rest for the sender's.
std::size_t Network::BufferedBytes(const Socket& receiver) const {
  return std::min({receiver.received.size(), receiver.receive_buffer, window_ / 2});
}

std::uint64_t Network::UnsentBytes(const Socket& sender) {
  std::uint64_t sent = sender.traffic.departed_bytes;
  if (Descriptor* const peer = descriptors_.Find(sender.peer))
    sent -= peer->socket().received.size() - BufferedBytes(peer->socket());
  return sender.traffic.written_bytes - std::max(sent, sender.traffic.acknowledged_bytes);
}

void Network::Acknowledge(const Socket& receiver) {
  const std::uint64_t bytes = receiver.traffic.read_bytes + BufferedBytes(receiver);
  const Time delay = links_.Of(receiver.route).delay;
  if (delay == 0s) return OnAcknowledged(receiver.peer, bytes);
  in_flight_.emplace(clock_.now() + delay,
                     Packet{Packet::Type::kAck, 0, receiver.peer, {}, {}, bytes});
}

void Network::OnAcknowledged(DescriptorId sender, std::uint64_t bytes) {
  Descriptor* const descriptor = descriptors_.Find(sender);
  if (descriptor == nullptr) return;
  Traffic& traffic = descriptor->socket().traffic;
  traffic.acknowledged_bytes = std::max(traffic.acknowledged_bytes, bytes);
}

Time Network::DeliverDue() {
  while (!in_flight_.empty()) {
    if (in_flight_.begin()->first > clock_.now()) return in_flight_.begin()->first;
    Arrive(std::move(in_flight_.extract(in_flight_.begin()).mapped()));
  }
  return kNever;
}

void Network::Arrive(Packet packet) {
  if (packet.type == Packet::Type::kRetransmit) return Retransmit(packet.from);
  if (packet.type == Packet::Type::kLinkFree) return ServeBottleneck(packet.route);
  if (packet.type == Packet::Type::kAck) return OnAcknowledged(packet.to, packet.acknowledged);
  if (const auto held = unacknowledged_.find(packet.from); held != unacknowledged_.end()) {
    return held->second.packets.push_back(std::move(packet));
  }
  const Passage passage = Pass(packet);
  if (passage == Passage::kOpen) return Deliver(packet);
  if (passage == Passage::kRejected) {
    Break(packet.to, ECONNRESET);
    return Break(packet.from, ECONNRESET);
  }
  ScheduleRetransmission(unacknowledged_[packet.from] = {clock_.now(), {packet}});
}

void Network::ScheduleRetransmission(const Unacknowledged& held) {
  const Packet& first = held.packets.front();
  const bool handshake = first.type == Packet::Type::kSyn || first.type == Packet::Type::kSynAck;
  Time due =
      2 * clock_.now() - held.since + (handshake ? kFirstSynRetransmission : kFirstRetransmission);
  Descriptor* const sender = descriptors_.Find(first.from);
  if (sender != nullptr && sender->socket().user_timeout != 0s)
    due = std::min(due, held.since + sender->socket().user_timeout);
  if (due > clock_.now()) {
    in_flight_.emplace(due, Packet{Packet::Type::kRetransmit, first.from, first.to});
  } else {
    Break(first.from, ETIMEDOUT);  // The packets stay held, so that no later one overtakes them.
  }
}

void Network::Retransmit(DescriptorId sender) {
  Unacknowledged& held = unacknowledged_.at(sender);
  if (Descriptor* const descriptor = descriptors_.Find(sender)) {
    Traffic& traffic = descriptor->socket().traffic;
    ++traffic.retransmissions;
    if (!held.packets.front().data.empty()) ++traffic.data_segments;
  }
  const Passage passage = Pass(held.packets.front());
  if (passage == Passage::kDropped) return ScheduleRetransmission(held);
  SharedVector<Packet> packets = std::move(held.packets);
  unacknowledged_.erase(sender);
  for (Packet& packet : packets)
    passage == Passage::kOpen ? Deliver(packet) : Arrive(std::move(packet));
}

void Network::Break(DescriptorId id, int error) {
  Descriptor* const descriptor = descriptors_.Find(id);
  if (descriptor == nullptr || descriptor->socket().state == Socket::State::kBroken) return;
  Socket& socket = descriptor->socket();
  socket.error =
      socket.state == Socket::State::kConnecting && error == ECONNRESET ? ECONNREFUSED : error;
  socket.state = Socket::State::kBroken;
  const auto bottleneck = bottlenecks_.find(std::pair(socket.route.from, socket.route.to));
  if (bottleneck != bottlenecks_.end()) bottleneck->second.Discard(id);
  descriptors_.Notify(*descriptor);
}

void Network::ResetConnections(MachineId from, MachineId to) {
  for (auto& [id, descriptor] : descriptors_.all()) {
    const Socket* const socket = descriptor.As<Socket>();
    if (socket == nullptr || socket->route.dialled_port == 0) continue;
    if (socket->route.from != from || socket->route.to != to) continue;
    Break(id, ECONNRESET);
    Break(socket->peer, ECONNRESET);
  }
}

void Network::Silence(Descriptor& descriptor) {
  if (descriptor.socket().state != Socket::State::kConnected) return;
  for (const DescriptorId id : {descriptor.id, descriptor.socket().peer}) {
    silenced_.insert(id);
    Descriptor* const end = descriptors_.Find(id);
    if (end == nullptr || end->socket().keep_alive_idle == 0s) continue;
    // The next keep-alive is lost too, which starts the user timeout of an idle socket.
    in_flight_.emplace(clock_.now() + end->socket().keep_alive_idle,
                       Packet{Packet::Type::kData, id, end->socket().peer, end->socket().route});
  }
}

void Network::SilenceConnections(MachineId from, std::uint16_t port) {
  for (auto& [id, descriptor] : descriptors_.all()) {
    const Socket* const socket = descriptor.As<Socket>();
    if (socket != nullptr && socket->route.from == from && socket->route.dialled_port == port)
      Silence(descriptor);
  }
}

bool Network::Admit(DescriptorId client) {
  Descriptor* const caller = descriptors_.Find(client);
  const auto listener = listeners_.find(caller != nullptr ? caller->socket().peer_port : 0);
  if (listener == listeners_.end()) return false;
  Descriptor& server = descriptors_.Add(
      nullptr, Socket{.state = Socket::State::kConnected,
                      .port = listener->first,
                      .peer_port = caller->socket().port,
                      .peer = client,
                      .route = {listener->second->owner->machine, caller->owner->machine},
                      .window = window_,
                      .receive_buffer = listener->second->socket().receive_buffer,
                      .max_packet = listener->second->socket().max_packet});
  Transmit(server, Packet::Type::kSynAck);
  listener->second->socket().backlog.push_back(server.id);
  descriptors_.Notify(*listener->second);
  return true;
}

void Network::Deliver(const Packet& packet) {
  using enum Packet::Type;
  if (packet.type == kSyn && Admit(packet.from)) return;
  Descriptor* const target = descriptors_.Find(packet.to);
  if (target == nullptr || target->socket().state == Socket::State::kBroken) {
    if (packet.type == kFin || packet.type == kReset) return;
    in_flight_.emplace(NextArrival(), Packet{kReset, 0, packet.from});
    return;
  }
  Socket& socket = target->socket();
  if (packet.type == kReset) return Break(packet.to, socket.received_fin ? EPIPE : ECONNRESET);
  if (packet.type == kSynAck) {
    socket.state = Socket::State::kConnected;
    socket.peer = packet.from;
    socket.route.to = packet.route.from;  // The port may have had no listener when it was dialled.
    socket.window = window_;
  }
  if (packet.type == kFin) socket.received_fin = true;
  socket.received += packet.data;
  socket.traffic.received_segments += packet.segments();
  if (packet.type == kData) Acknowledge(socket);
  descriptors_.Notify(*target);
}

}  // namespace quorate::whole
