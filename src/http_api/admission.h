// Decides when a request to /v1/ is served, and through which of its user's clients.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "src/gateway/message/load.h"
#include "src/gateway/sharing/permit.h"
#include "src/http_api/exchange.h"
#include "src/http_api/reply_timer.h"
#include "src/http_api/routes.h"

namespace quorate::http_api {

// Runs the route's handler whenever the request has its permit, until a reply fits into it.
class AdmittedRequest final : private gateway::Permit,
                              public std::enable_shared_from_this<AdmittedRequest> {
 public:
  using Clock = gateway::Permit::Clock;

  AdmittedRequest(const Route& route, Exchange exchange, std::string id, HttpReplyCallback send,
                  HttpLoad& load);
  AdmittedRequest(AdmittedRequest&&) = delete;
  ~AdmittedRequest() override;

  void Start();
  // Each run of the handler ends with one of these three.
  void Reply(HttpReply reply);
  void RepeatWrite(std::size_t result_bytes);
  // `again`, if set, runs instead of the handler.
  void RepeatRead(std::size_t reply_bytes, std::function<void()> again = {});
  bool EndIfAbandoned() override;
  // Returns true if Reply() will send a body like this one.
  bool TryReserve(std::string& body);

  const std::string& id() const { return id_; }
  const Sla& sla() const { return exchange_.parameters.sla; }
  gateway::Permit& permit() { return *this; }
  // The caller's whole deadline, or the default.
  std::chrono::milliseconds timeout() const { return timeout_; }
  std::chrono::milliseconds TimeLeft() const;
  Clock::time_point WaitDeadline() const override;
  // For the pages of a streamed reply, which is timed until this object is destroyed.
  Waits& later_waits() { return timer_.later_waits(); }

 private:
  Next AfterWait(std::function<void()> again = {});
  void OnAbandoned();
  void RunHandler();
  void Reject(Rejection rejection) override;
  void Reject(HttpLoad::Limit limit, const std::string& reason);
  void Send(HttpReply reply);

  const Route& route_;
  Exchange exchange_;  // has a responder only while the handler runs, which avoids a cycle
  const std::string id_;
  const HttpReplyCallback send_;
  HttpLoad& load_;
  const std::shared_ptr<gateway::UserClient> user_client_ = exchange_.user_client;
  std::shared_ptr<const void> connection_ = exchange_.request.owner.lock();  // until the reply
  const std::chrono::milliseconds timeout_;
  const Clock::time_point arrived_ = Clock::now();
  ReplyTimer timer_;
  bool abandoned_ = false;
};

}  // namespace quorate::http_api
