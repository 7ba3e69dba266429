// Lists users and roles, without password hashes. Administrators see all of them, and other users
// see only their own. Changes of users and roles are writes (write_handler.h).
#pragma once

#include "client/proto/frame.h"
#include "src/server/protocol/request.h"

namespace quorate::server {

class Authorizer;
class Replica;
class ReplyMemory;
class RequestTracker;
class Responder;

// For the event loop's thread. service.h describes the contract of all handlers.
class AccessHandler {
 public:
  struct Deps {
    const Replica& replica;
    const Authorizer& authorizer;
    RequestTracker& requests;
    Responder& responder;
    ReplyMemory& replies;
  };
  explicit AccessHandler(const Deps& deps) : deps_(deps) {}

  void Handle(const wire::Frame& frame, Request request);

 private:
  const Deps deps_;
};

}  // namespace quorate::server
