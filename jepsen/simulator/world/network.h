// TCP with delays, split segments, a limited window, retransmission and resets.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

#include "jepsen/simulator/world/bottleneck.h"
#include "jepsen/simulator/world/descriptors.h"

namespace quorate::whole {

// All descriptors are sockets. No call blocks.
class Network {
 public:
  Network(const Scheduler& clock, Descriptors& descriptors, Chance chance, Time latency,
          std::uint64_t late_one_in, std::size_t window)
      : clock_(clock),
        descriptors_(descriptors),
        chance_(chance),
        latency_(latency),
        late_one_in_(late_one_in),
        window_(window) {}

  // Port 0 selects a free one. Both fail only if the port has a listener, as with SO_REUSEADDR.
  bool Bind(Descriptor& descriptor, std::uint16_t port);
  bool Listen(Descriptor& descriptor);
  void Connect(Descriptor& descriptor, std::uint16_t port);
  // Returns how many bytes fit into the window.
  std::size_t Send(Descriptor& descriptor, std::string_view bytes);
  // Drops received bytes, which lets the peer send as many more.
  void Consume(Descriptor& descriptor, std::size_t bytes);
  void SendFin(Descriptor& descriptor);
  // Also removes the descriptor.
  void Close(Descriptor& descriptor, bool silently);

  Links& links() { return links_; }
  // Resets the connections that one machine has opened to another.
  void ResetConnections(MachineId from, MachineId to);
  // Drops all further packets of the socket's connection, in both directions.
  void Silence(Descriptor& descriptor);
  // Silences the connections that one machine has opened to a port.
  void SilenceConnections(MachineId from, std::uint16_t port);
  // Returns the bytes that wait for a narrow link, or for space at the receiver.
  std::uint64_t UnsentBytes(const Socket& sender);
  // Excludes jitter.
  Time RoundTrip(const Route& route);

  // Delivers the packets that are due, and returns the arrival time of the next one.
  Time DeliverDue();

 private:
  // A socket's dropped packet, and all that it has sent since.
  struct Unacknowledged {
    Time since{0};
    SharedVector<Packet> packets{};
  };

  Time NextArrival();
  void Transmit(Descriptor& from, Packet::Type type, std::string_view data = {});
  void ServeBottleneck(const Route& route);
  // The packet leaves its machine after `wait`.
  void Depart(Packet packet, Time wait);
  Passage Pass(const Packet& packet);
  void Arrive(Packet packet);
  std::size_t BufferedBytes(const Socket& receiver) const;
  // Acknowledgements are delayed like data, but never lost.
  void Acknowledge(const Socket& receiver);
  void OnAcknowledged(DescriptorId sender, std::uint64_t bytes);
  void ScheduleRetransmission(const Unacknowledged& held);
  void Retransmit(DescriptorId sender);
  void Break(DescriptorId id, int error);
  void Deliver(const Packet& packet);
  // Returns false if nothing listens on the port.
  bool Admit(DescriptorId client);

  const Scheduler& clock_;
  Descriptors& descriptors_;
  Chance chance_;
  Links links_{Chance(chance_.Next(), 0)};
  const Time latency_;
  const std::uint64_t late_one_in_;
  const std::size_t window_;
  std::uint64_t ports_assigned_ = 0;
  SharedMap<std::uint16_t, Descriptor*> listeners_;
  SharedMap<std::uint16_t, MachineId> machines_;  // of the last listener on each port
  SharedMultimap<Time, Packet> in_flight_;
  SharedMap<std::pair<MachineId, MachineId>, Bottleneck> bottlenecks_;  // of the busy links
  // These are indexed by the sender, whose packets outlive it.
  SharedMap<DescriptorId, Time> last_arrivals_;
  SharedSet<DescriptorId> silenced_;
  SharedMap<DescriptorId, Unacknowledged> unacknowledged_;
};

}  // namespace quorate::whole
