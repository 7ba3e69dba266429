#include "src/server/clients/client_connection.h"

#include <string_view>

#include "client/proto/frame.h"

namespace quorate::server {

void SendHelloReply(const wire::HelloReply& reply, std::uint64_t request_id,
                    Connection& connection) {
  wire::AppendFrame(connection.Output(), wire::FrameType::kHello, wire::kFlagReply, request_id,
                    reply, std::string_view());
}

}  // namespace quorate::server
