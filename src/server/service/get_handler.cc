#include "src/server/service/get_handler.h"

#include <utility>

#include "client/proto/freshness.h"
#include "src/server/protocol/command_validation.h"
#include "src/server/reads/kept_views.h"
#include "src/server/reads/key_lookup.h"
#include "src/server/reads/read_executor.h"
#include "src/server/rpc/request_tracker.h"
#include "src/server/rpc/responder.h"

namespace quorate::server {

void GetHandler::Handle(const wire::Frame& frame, Request request) {
  if (!ParseHeader(request, frame, get_)) return;
  request.key = KeyPrefix(frame.body);
  if (auto valid = ValidateKey(frame.body); !valid) {
    return deps_.responder.Reject(request, std::move(valid.error()));
  }
  ReadNeed need;
  if (!deps_.reads.Parse(request, wire::FreshnessOf(get_), need) ||
      !deps_.requests.Admit(request, get_.header())) {
    return;
  }
  auto kept = deps_.views.Find(*request.client, get_.header().kept_view(), request.received);
  deps_.reads.Start(std::move(request), need, KeyLookup(frame.body, need.as_of(), std::move(kept)));
}

}  // namespace quorate::server
