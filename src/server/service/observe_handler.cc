#include "src/server/service/observe_handler.h"

#include <spdlog/fmt/fmt.h>

#include "src/server/protocol/errors.h"
#include "src/server/rpc/reply_memory.h"
#include "src/server/rpc/request_tracker.h"
#include "src/server/rpc/responder.h"
#include "src/server/service/salvage_handler.h"
#include "src/server/service/session_handler.h"
#include "src/server/util/try_report.h"

namespace quorate::server {

void ObserveHandler::Handle(const wire::Frame& frame, Request request) {
  std::optional<SessionQuery> query = ParseSessionQuery(frame.body);
  request.observes_keys = query && query->by_key();
  wire::RequestHeader header;
  if (!ParseHeader(request, frame, header) || !deps_.requests.Admit(request, header)) return;
  if (query) return deps_.sessions.Handle(*std::move(query), std::move(request));
  if (auto salvage = ParseSalvageQuery(frame.body)) {
    return deps_.salvage.Handle(*std::move(salvage), std::move(request));
  }
  std::optional<std::string> document;
  if (const auto built = TryReport([&] { document = deps_.document(frame.body); }); !built) {
    return deps_.responder.Reject(request, MakeError(wire::INTERNAL, built.error()));
  }
  if (document) {
    if (!deps_.replies.AskForRoom(request, document->size())) {
      return deps_.responder.RejectForMemory(request);
    }
    return deps_.responder.Send(request, deps_.responder.NewHeader(), *document);
  }
  deps_.responder.Reject(
      request, MakeError(wire::INVALID, fmt::format("no such document. Available documents: {}",
                                                    deps_.document_names)));
}

}  // namespace quorate::server
