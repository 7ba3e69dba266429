#include "src/server/service/observe_handler.h"

#include <format>

#include "src/server/auth/authorizer.h"
#include "src/server/protocol/errors.h"
#include "src/server/rpc/reply_memory.h"
#include "src/server/rpc/request_tracker.h"
#include "src/server/rpc/responder.h"
#include "src/server/service/salvage_handler.h"
#include "src/server/service/session_handler.h"
#include "src/server/tracing/request_log.h"
#include "src/server/util/try_report.h"

namespace quorate::server {

void ObserveHandler::Handle(const wire::Frame& frame, Request request) {
  std::optional<SessionQuery> query = ParseSessionQuery(frame.body);
  request.observes_keys = query && query->by_key();
  const std::optional<RequestFilter> filter = ParseRequestFilter(frame.body);
  request.observes_requests = filter.has_value();
  wire::RequestHeader header;
  if (!ParseHeader(request, frame, header) || !deps_.requests.Admit(request, header)) return;
  if (query) return deps_.sessions.Handle(*std::move(query), std::move(request));
  if (auto salvage = ParseSalvageQuery(frame.body)) {
    return deps_.salvage.Handle(*std::move(salvage), std::move(request));
  }
  if (filter) return SendRequests(*filter, request);
  Send(request, [&] { return deps_.document(frame.body); });
}

void ObserveHandler::SendRequests(const RequestFilter& filter, const Request& request) {
  const Client& client = *request.client;
  const auto access = deps_.authorizer.AccessFor(client);
  TraceViewer viewer;
  if (access != nullptr && !access->IsAdmin(client.user)) {
    if (!filter.user.empty() && filter.user != client.user) {
      return deps_.requests.Deny(request, *access);
    }
    if (!AdmitSearch(client.user, request.received)) {
      return deps_.responder.Reject(
          request, MakeError(wire::OVERLOADED,
                             std::format("a user may search a node's traces {} times a second",
                                         kMaxSearchesPerSecond)));
    }
    viewer = client.user;
  }
  Send(request, [&] { return deps_.log.Describe(filter, viewer); });
}

bool ObserveHandler::AdmitSearch(const std::string& user, raft::Time now) {
  if (now >= searches_since_ + std::chrono::seconds(1)) {
    searches_.clear();
    searches_since_ = now;
  }
  return ++searches_[user] <= kMaxSearchesPerSecond;
}

void ObserveHandler::Send(const Request& request,
                          const std::function<std::optional<std::string>()>& build) {
  std::optional<std::string> document;
  if (const auto built = TryReport([&] { document = build(); }); !built) {
    return deps_.responder.Reject(request, MakeError(wire::INTERNAL, built.error()));
  }
  if (document) {
    if (!deps_.replies.AskForRoom(request, document->size())) {
      return deps_.responder.RejectForMemory(request);
    }
    return deps_.responder.Send(request, deps_.responder.NewHeader(), *document);
  }
  deps_.responder.Reject(
      request, MakeError(wire::INVALID, std::format("no such document. Available documents: {}",
                                                    deps_.document_names)));
}

}  // namespace quorate::server
