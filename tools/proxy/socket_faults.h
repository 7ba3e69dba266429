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

// Keeps the backlog of a narrow link unacknowledged at its sender. Call this before listening or
// connecting, because a window that shrinks later loses packets.
void LimitReceiveWindow(int socket);

}  // namespace quorate::proxy
