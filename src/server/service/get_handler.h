// Reads one key.
#pragma once

#include "client/proto/frame.h"
#include "client/proto/wire.pb.h"
#include "src/server/protocol/request.h"

namespace quorate::server {

class KeptViews;
class ReadExecutor;
class RequestTracker;
class Responder;

// For the event loop's thread. service.h describes the contract of all handlers.
class GetHandler {
 public:
  struct Deps {
    RequestTracker& requests;
    Responder& responder;
    ReadExecutor& reads;
    KeptViews& views;
  };
  explicit GetHandler(const Deps& deps) : deps_(deps) {}

  void Handle(const wire::Frame& frame, Request request);

 private:
  const Deps deps_;
  wire::GetRequest get_;  // reused to avoid allocations
};

}  // namespace quorate::server
