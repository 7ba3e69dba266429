// The session calls that the client makes on its own. The caller sets the timeout and the handler.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "client/call/call.h"

namespace quorate::internal {

// Makes a call from MakeOpenSession() execute `first`, whose operations must each name one key, as
// the session's first write. The call's handler must then take an OpenedSession. Returns false, and
// changes nothing, if the call or the transaction is invalid.
bool AddOpeningWrite(Call& call, const RangeTransaction& first);

CallPtr MakeKeepSessionCall(const std::shared_ptr<SessionState>& session);
// A keep-alive that lets the cluster drop the results of `received`.
CallPtr MakeReportReceivedCall(const std::shared_ptr<SessionState>& session,
                               const std::vector<std::uint64_t>& received);
CallPtr MakeCloseSessionCall(const std::shared_ptr<SessionState>& session);

}  // namespace quorate::internal
