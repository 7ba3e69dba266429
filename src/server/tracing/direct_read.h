// A read that a gateway's thread has served itself, on its way to the request log.
#pragma once

#include <cstddef>
#include <optional>

#include "src/gateway/message/call_inbox.h"
#include "src/server/protocol/request.h"

namespace quorate::server {

// It owns no memory, so that recording it costs no allocation.
struct DirectRead {
  wire::FrameType type = wire::FrameType::kGet;  // of the native request that it replaces
  Level level = Level::kNone;
  Decision decision = Decision::kServedLocally;
  std::optional<raft::Duration> age{};  // in its certificate
  raft::Time received{0};
  raft::Time ended{0};
  raft::Duration confirmation{0};  // the part of that time which it waited
  std::size_t request_bytes = 0;
  std::size_t reply_bytes = 0;
  gateway::ShortText user{};
  gateway::ShortText client{};
  gateway::ShortText request_id{};
  wire::TraceContext trace{};
  KeyPrefix key{};
};

}  // namespace quorate::server
