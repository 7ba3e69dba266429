// The CallTimer of a request to /v1/.
#pragma once

#include <memory>

#include "src/http_api/call_timer.h"
#include "src/http_api/message.h"

namespace quorate::http_api {

struct Exchange;
struct Route;

class ReplyTimer {
 public:
  ReplyTimer() = default;
  // A timer may be moved only before Start().
  ReplyTimer(ReplyTimer&&) = default;
  // A streamed reply is reported here.
  ~ReplyTimer();

  void Start(CallInbox* inbox, const Route& route, const Exchange& exchange);
  void OnReply(const HttpReply& reply);
  Waits& later_waits() { return timer_.later_waits(); }

 private:
  CallTimer timer_;
  const HttpRequest* request_ = nullptr;
  std::weak_ptr<const void> connection_;  // owns the request
};

}  // namespace quorate::http_api
