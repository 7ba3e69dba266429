// The session calls that the client makes on its own. The caller sets the timeout and the handler.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "client/call/call.h"

namespace quorate::internal {

// Makes a call from MakeOpenSession() execute `first` as the session's first write, if the cluster
// supports that. A cluster that also accepts a range transaction there receives `preferred`, whose
// operations must each name one key. The call's handler takes an OpenedSession.
void AddOpeningWrite(Call& call, const Transaction& first, const RangeTransaction& preferred);

CallPtr MakeKeepSessionCall(const std::shared_ptr<SessionState>& session);
// A keep-alive that lets the cluster drop the results of `received`.
CallPtr MakeReportReceivedCall(const std::shared_ptr<SessionState>& session,
                               const std::vector<std::uint64_t>& received);
CallPtr MakeCloseSessionCall(const std::shared_ptr<SessionState>& session);

}  // namespace quorate::internal
