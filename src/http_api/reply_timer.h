// The CallTimer of a request to /v1/.
#pragma once

#include <string_view>

#include "src/gateway/message/message.h"
#include "src/gateway/sharing/call_timer.h"

namespace quorate::http_api {

struct Exchange;
struct Route;

class ReplyTimer {
 public:
  ReplyTimer() = default;
  ReplyTimer(ReplyTimer&&) = delete;
  // A streamed reply is reported here.
  ~ReplyTimer();

  void Start(gateway::CallInbox* inbox, const Route& route, const Exchange& exchange,
             std::string_view request_id);
  void OnReply(const HttpReply& reply);
  Waits& later_waits() { return timer_.later_waits(); }

 private:
  gateway::CallTimer timer_;
  const HttpRequest* request_ = nullptr;
};

}  // namespace quorate::http_api
