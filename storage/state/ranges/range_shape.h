// This folder has the parts of range transactions that change no state. Reading order:
//
//   range_shape.h          this file: the rules that a request must follow, whatever the state is
//   command_parts.h        the keys and ranges that any command names, whatever its encoding
//   refusal.h              how a step reports that the command is refused
//   visit_budget.h         the limits on the records that one command visits
//   range_reader.h         reads current and past ranges within those limits
//   staged_writes.h        the writes of a transaction, and reads that see them
//   record_run.h           the compact form of its last deletions
//   gap_skipping_state.h   keeps many ranges from crossing the same tombstones
//   range_compare.h        comparisons
//   range_selector.h       the filters, the order and the limit of a read
//
// commands/execute_range_transaction.h combines them. The functions in this file are thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "client/common/validation.h"
#include "client/proto/wire.pb.h"

namespace quorate::storage {

bool Contains(const wire::KeyRange& range, std::string_view key);

// True for an increment, an append or a touch.
inline bool IsUpdate(const wire::RangePut& put) {
  return put.update() != wire::RangePut::NONE;
}
// Whether a part uses the current values of its keys, and not only their heads and sizes.
inline bool UsesValues(const wire::RangePut& put) {
  return put.return_previous() || put.keep_value() || IsUpdate(put);
}
inline bool UsesValues(const wire::RangeCompare& compare) {
  return compare.has_value() || compare.has_number();
}
inline bool UsesValues(const wire::RangeRead& read) {
  return !read.count_only() && (!read.keys_only() || read.sort_by() == wire::RangeRead::VALUE);
}
// True if a put of a key without history needs no more of the stored data than a visit does.
inline bool NeedsOnlyOldHead(const wire::RangePut& put) {
  return !UsesValues(put) && put.lease() == 0;
}
// Whether any part needs feature::kRangeUpdates.
bool NeedsRangeUpdates(const wire::RangeTransaction& transaction);
// Whether any part needs feature::kRecordDigests.
bool ComparesDigest(const wire::RangeTransaction& transaction);
// True if the transaction has at most wire::kMaxTransactionParts parts, each of which names the
// current state of one key. That alone bounds its work, as it does for a plain transaction.
bool NamesFewKeys(const wire::RangeTransaction& transaction);
// The puts of all branches that attach their key to the session.
std::size_t CountAttachingPuts(const wire::RangeTransaction& transaction);

struct ShapeError {
  wire::Code code = wire::INVALID;  // INVALID, TOO_LARGE or UNSUPPORTED
  std::string message;              // contains no keys or values
  std::uint64_t size = 0;           // these two are set with TOO_LARGE
  std::uint64_t limit = 0;
};

// Checks sizes, nesting and options. The leader calls it before the log and every node calls it
// again, so its rules can never change. It does not look for unknown fields.
Validation<ShapeError> ValidateShape(const wire::RangeTransaction& transaction);

}  // namespace quorate::storage
