// Converts the JSON form of a request to its Protobuf encoding, in linear time.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "client/common/parse.h"
#include "src/etcd_api/json/schema.h"

namespace quorate::etcd_api::json {

// Counts objects and arrays, including those in unknown fields.
inline constexpr std::size_t kMaxJsonDepth = 100;

// Reads the first JSON value of `text` and removes it. Unknown fields and nulls are ignored. The
// error is a message for the client.
Parsed<std::string> ReadJsonMessage(const MessageType& type, std::string_view& text);

}  // namespace quorate::etcd_api::json
