#include "src/server/service/status_handler.h"

#include "src/server/protocol/errors.h"
#include "src/server/rpc/request_tracker.h"
#include "src/server/rpc/responder.h"
#include "src/server/util/try_report.h"

namespace quorate::server {

void StatusHandler::Handle(const wire::Frame& frame, Request request) {
  wire::RequestHeader header;
  if (!ParseHeader(request, frame, header) || !deps_.requests.Admit(request, header)) return;
  wire::NodeStatus status;
  if (const auto built = TryReport([&] { status = deps_.status(); }); !built) {
    return deps_.responder.Reject(request, MakeError(wire::INTERNAL, built.error()));
  }
  deps_.responder.Send(request, deps_.responder.NewHeader(), status);
}

}  // namespace quorate::server
