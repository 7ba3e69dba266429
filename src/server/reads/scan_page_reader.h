// Fills one page of a scan from a view, with bounded work for each call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "src/server/protocol/request.h"
#include "src/server/protocol/scan_page_writer.h"
#include "src/server/reads/read_scheduler.h"
#include "storage/state/history_status.h"
#include "storage/state/readable_state.h"
#include "storage/state/watch/deleted_keys.h"

namespace quorate::server {

// Limits the work that adds nothing to a page.
struct PageEffort {
  // In a past state, many keys of the range may be absent, or have a large current value that is
  // read in vain.
  std::size_t absent_keys = 2'048;
  std::size_t skipped_bytes = 4 << 20;
  // A job steps over this many deleted keys. Its page then continues in another job, because
  // clients take an empty first page of the current state for an empty range.
  std::size_t deleted_keys = 16'384;
  // Otherwise a read that reaches a limit only sets `paused_at`, and must not be continued.
  bool always_advances = true;
};

struct EncodedPage {
  std::size_t bytes() const { return items.bytes() + copied_bytes; }

  // A page may exceed this by one record, and must still fit into a frame. A client
  // disconnects on an oversized frame, so its scan could never get past that point.
  std::size_t max_bytes = 512 << 10;
  PageEffort effort;
  ScanPageWriter items;
  // If set, it receives the records instead of `items`. The scan must have no separator.
  std::function<void(std::string_view key, const storage::RecordHead&, std::string_view value)>
      copy;
  std::size_t copied_bytes = 0;
  std::uint64_t count = 0;
  std::size_t read_bytes = 0;       // of keys and values, sent or not
  std::optional<std::string> next;  // the bound at which the next page starts
  std::size_t absent = 0;           // these two are for a past state
  std::size_t skipped_bytes = 0;
  std::optional<std::string> paused_at;  // where the next job continues this page
  bool may_expire = false;               // any of its records
  std::optional<std::string> group_end;  // of the last item, until its keys are skipped
};

// These add the items after the bound `start`. If they set `paused_at`, the page continues there.
storage::Status ReadCurrentItems(const storage::ReadableState& view,
                                 const storage::HistoryStatus& history, const Cursor& from,
                                 std::string_view start, EncodedPage& page, ReadWork& work);
// The view must have the history of the range at Cursor::as_of. Without the keys that have been
// deleted since then, the work grows with all keys that the range has had within the retention.
storage::Status ReadPastItems(const storage::ReadableState& view, const Cursor& from,
                              std::string_view start, EncodedPage& page, ReadWork& work,
                              storage::DeletedKeys* deleted = nullptr);

}  // namespace quorate::server
