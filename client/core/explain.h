// Records the attempts of a read in its Explanation. Both functions do nothing unless the caller
// set ReadOptions::explain.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "client/call/call.h"
#include "client/net/codec.h"
#include "client/net/node_table.h"

namespace quorate::internal {

inline void RecordAttemptStart(CallAttempt& started) {
  const Call& call = *started.call;
  const ReadProgress& read = call.read;
  if (read.explanation == nullptr) return;
  Attempt& attempt = read.explanation->attempts.emplace_back();
  attempt.address = started.node->address;
  attempt.node = started.node->id;
  attempt.rung = read.sla != nullptr ? read.sla->at : 0;
  attempt.sent =
      std::chrono::floor<std::chrono::microseconds>(started.sent_at - call.times.started);
  started.explained = static_cast<std::uint32_t>(read.explanation->attempts.size());
}

// `error` is absent on success, and `reply` is null if the node did not answer. Only the first call
// after RecordAttemptStart() has an effect.
inline void RecordAttemptEnd(CallAttempt& ended, std::optional<ErrorCode> error,
                             std::string_view detail, const wire::ReplyHeader* reply = nullptr) {
  const std::uint32_t number = std::exchange(ended.explained, 0);
  if (number == 0) return;
  const Call& call = *ended.call;
  Attempt& attempt = call.read.explanation->attempts[number - 1];
  const auto elapsed = Clock::now() - call.times.started;
  attempt.took = std::chrono::ceil<std::chrono::microseconds>(elapsed) - attempt.sent;
  attempt.refused = error;
  attempt.detail = detail;
  if (reply != nullptr && reply->has_explanation()) attempt.view = ToView(reply->explanation());
}

}  // namespace quorate::internal
