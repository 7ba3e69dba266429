// etcd's JSON API, which translates HTTP requests into gRPC calls. Reading order:
//
//   routes.h                       the paths and their methods
//   schema.h                       the fields of the messages
//   json_reader.h, json_writer.h   conversion between JSON and Protobuf
//   error_reply.h                  the forms of errors
//   json_call.h                    the Call, with its streamed reply
#pragma once

#include <boost/asio/io_context.hpp>
#include <functional>
#include <memory>
#include <string_view>

#include "src/etcd_api/rpc/call.h"
#include "src/gateway/message/message.h"

namespace quorate::etcd_api {

using CallStarter = std::function<void(const std::shared_ptr<Call>&)>;

// True for the paths below /v3/, /v3beta/ and /v3alpha/.
bool IsJsonPath(std::string_view path);
// True if the reply to this path may stay open indefinitely, as that of a watch or a lock does.
bool IsLongRunningPath(std::string_view path);

// The call is cancelled by HttpRequest::on_abandoned, or when the transport releases the reply's
// chunk source.
void ServeJson(boost::asio::io_context& loop, const HttpRequest& request, HttpReplyCallback respond,
               const CallStarter& start);

}  // namespace quorate::etcd_api
