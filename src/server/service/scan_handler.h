// Reads a key range page by page. A cursor keeps all pages of a scan at one log index.
#pragma once

#include <cstdint>
#include <memory>

#include "client/proto/frame.h"
#include "client/proto/wire.pb.h"
#include "src/server/protocol/request.h"

namespace quorate::server {

class KeptViews;
class ReadExecutor;
class RequestTracker;
class Responder;
class ScanIndexes;
struct ServiceLimits;

// For the event loop's thread. service.h describes the contract of all handlers.
class ScanHandler {
 public:
  struct Deps {
    const ServiceLimits& limits;
    RequestTracker& requests;
    Responder& responder;
    ReadExecutor& reads;
    KeptViews& views;
  };
  explicit ScanHandler(const Deps& deps);

  void Handle(const wire::Frame& frame, Request request);

 private:
  const Deps deps_;
  const std::shared_ptr<ScanIndexes> indexes_;
  // All clients share this counter, so that none can mistake another client's cursor for its own.
  std::uint64_t last_cursor_ = 0;
};

}  // namespace quorate::server
