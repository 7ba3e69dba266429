// The functions that build a watcher's page, with the result as the generated parser reads it.
#pragma once

#include <string_view>
#include <utility>

#include "base/assert.h"
#include "client/proto/wire.pb.h"
#include "storage/state/watch/history_page.h"
#include "storage/state/watch/watch_page.h"

namespace quorate::storage {

// Calls `fill` with an EncodedPage, and returns its result.
template <typename Fill>
auto FillAndParse(wire::WatchPage& page, const Fill& fill) {
  EncodedPage encoded;
  auto progress = fill(encoded);
  const std::string_view bytes = encoded.view();
  const bool parsed = page.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  QUORATE_ASSERT(parsed && std::cmp_equal(page.changes_size(), encoded.size().changes),
                 "a page holds the changes that it has counted");
  page.set_partial(encoded.partial);
  return progress;
}

inline WatchProgress FillPage(const ChangeLog& changes, const WatchedRange& range,
                              raft::Index after, raft::Index through, wire::WatchPage& page,
                              const PageLimits& limits = {}, ChangeIndex* index = nullptr) {
  return FillAndParse(page, [&](EncodedPage& out) {
    return FillPage(changes, range, after, through, out, limits, index);
  });
}

inline Result<WatchProgress> FillDurablePage(const ChangeLog& changes, const ReadableState& state,
                                             const WatchedRange& range, raft::Index after,
                                             raft::Index through, wire::WatchPage& page,
                                             const PageLimits& limits = {}) {
  return FillAndParse(page, [&](EncodedPage& out) {
    return FillDurablePage(changes, state, range, after, through, out, limits);
  });
}

inline Result<WatchProgress> FillPageFromRows(const ReadableState& state, const WatchedRange& range,
                                              raft::Index after, raft::Index through,
                                              wire::WatchPage& page, const PageLimits& limits) {
  return FillAndParse(page, [&](EncodedPage& out) {
    return FillPageFromRows(state, range, after, through, out, limits);
  });
}

}  // namespace quorate::storage
