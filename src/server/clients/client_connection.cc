#include "src/server/clients/client_connection.h"

#include <string_view>

#include "client/proto/frame.h"
#include "client/proto/receipt.h"

namespace quorate::server {

// Queued output shows progress too, and must not grow for a client that does not read.
void ClientConnection::OnPartialFrame() {
  if (!wants_receipts || !hello_done || connection->queued_bytes() > 0) return;
  const raft::Time now = BootTime();
  if (now < next_receipt) return;
  next_receipt = now + wire::kReceiptInterval;
  wire::AppendReceipt(connection->Output());
}

void SendHelloReply(const wire::HelloReply& reply, std::uint64_t request_id, Connection& connection,
                    std::uint16_t flags) {
  wire::AppendFrame(connection.Output(), wire::FrameType::kHello, wire::kFlagReply | flags,
                    request_id, reply, std::string_view());
}

}  // namespace quorate::server
