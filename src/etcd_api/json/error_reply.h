// Errors in the forms that clients of etcd's JSON API parse.
#pragma once

#include <string>

#include "src/etcd_api/rpc/status.h"
#include "src/gateway/message/message.h"

namespace quorate::etcd_api::json {

inline constexpr std::string_view kJsonContentType = "application/json";

// The status and the headers, without a body.
HttpReply ErrorHead(const Status& status);
// The reply of a method with one response: {"error":TEXT,"code":N,"message":TEXT}.
HttpReply ErrorReply(const Status& status);
// The last line of a stream: {"error":{"grpc_code":N,"http_code":N,"message":TEXT,...}}.
std::string ErrorLine(const Status& status);

}  // namespace quorate::etcd_api::json
