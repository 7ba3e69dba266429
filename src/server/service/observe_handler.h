// Returns a diagnostic document by name, such as recent requests or statistics (status/monitor.h).
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "client/proto/frame.h"
#include "src/format/request_filter.h"
#include "src/server/protocol/request.h"

namespace quorate::server {

class Authorizer;
class ReplyMemory;
class RequestLog;
class RequestTracker;
class Responder;
class SalvageHandler;
class SessionHandler;

// For the event loop's thread. service.h describes the contract of all handlers.
class ObserveHandler {
 public:
  struct Deps {
    Authorizer& authorizer;
    RequestLog& log;
    RequestTracker& requests;
    Responder& responder;
    ReplyMemory& replies;
    SessionHandler& sessions;
    SalvageHandler& salvage;
    // Returns nullopt if there is no document with this name.
    std::function<std::optional<std::string>(std::string_view name)> document;
    std::string_view document_names;  // listed in the error for an unknown name
  };
  explicit ObserveHandler(Deps deps) : deps_(std::move(deps)) {}

  void Handle(const wire::Frame& frame, Request request);

 private:
  // A search can occupy the event loop for a millisecond. Administrators have no limit.
  static constexpr std::size_t kMaxSearchesPerSecond = 20;

  bool AdmitSearch(const std::string& user, raft::Time now);
  void SendRequests(const RequestFilter& filter, const Request& request);
  void Send(const Request& request, const std::function<std::optional<std::string>()>& build);

  const Deps deps_;
  std::map<std::string, std::size_t> searches_;  // by user
  raft::Time searches_since_{0};
};

}  // namespace quorate::server
