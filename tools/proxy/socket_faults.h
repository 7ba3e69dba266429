// Faults that the kernel applies to the proxy's own sockets. The kernel acknowledges data before
// the proxy reads it, so only these faults are visible to the sender's TCP.
#pragma once

#include <cstdint>

namespace quorate::proxy {

// Recent kernels allow DropLargePackets() only with CAP_NET_ADMIN.
bool CanDropLargePackets();
// Drops arriving packets with a longer payload. 0 removes the limit.
void DropLargePackets(int socket, std::uint32_t max_bytes);
void DropAllPackets(int socket);

// Keeps the backlog of a narrow link unacknowledged at its sender. 0 stands for no limit.
void FitReceiveBuffer(int socket, std::uint64_t bytes_per_second);
// Call this before listening or connecting. TCP opens its window in whole segments, and those of
// the loopback interface are too large for FitReceiveBuffer().
void LimitSegmentSize(int socket);

}  // namespace quorate::proxy
