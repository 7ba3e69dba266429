// Reads the next page of a scan in the state of its first page, even if its cursor is lost.
#pragma once

#include <chrono>
#include <memory>
#include <optional>

#include "client/recipes/scan_progress.h"
#include "quorate/client.h"

namespace quorate::internal {

// Requires a cursor, and advances `progress`. Fails with kCursorExpired if that state is gone.
//
// Leaving a silent node may end a scan that has no history, so such a scan waits until the page
// times out. A caller that can start again sets how long to wait instead.
ComposedOperationPtr<ScanPage> MakeNextPage(std::shared_ptr<ScanProgress> progress,
                                            std::optional<std::chrono::nanoseconds> patience = {});

// `done` runs on the client's loop. Until then, nothing else may use `progress`.
void AsyncNextPage(Client& client, std::shared_ptr<ScanProgress> progress, Handler<ScanPage> done);

}  // namespace quorate::internal
