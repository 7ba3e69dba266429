// The packets that wait for a link with limited bandwidth.
#pragma once

#include <cstddef>
#include <cstdint>

#include "jepsen/simulator/world/packet.h"

namespace quorate::whole {

// Sockets take turns, because TCP's congestion control keeps a backlog in its own socket, where it
// does not delay other connections.
class Bottleneck {
 public:
  bool empty() const { return backlogs_.empty(); }
  void Add(Packet packet);
  // Removes the packets of the next socket's turn, and splits the last one if it is too long.
  // A rate of 0 means no limit.
  SharedVector<Packet> TakeTurn(std::int64_t bytes_per_second);
  // Forgets the data that a socket has not sent yet.
  void Discard(DescriptorId sender) { backlogs_.erase(sender); }

 private:
  struct Backlog {
    SharedList<Packet> packets;
    std::size_t taken = 0;  // bytes of the first packet
  };

  std::size_t TurnBytes(std::int64_t bytes_per_second) const;

  SharedMap<DescriptorId, Backlog> backlogs_;
  DescriptorId last_sender_ = 0;
};

}  // namespace quorate::whole
