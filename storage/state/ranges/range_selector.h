// The filters, the order and the limit of a range read. It needs no state, so the records may come
// from any source.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "client/proto/wire.pb.h"
#include "storage/state/record.h"
#include "storage/state/stored_record.h"

namespace quorate::storage {

struct RangeSelection {
  struct Item {
    std::string key;
    Record record;                // the value is empty with keys_only
    bool unread = false;          // the value must still be read
    std::size_t value_bytes = 0;  // read or not. 0 if the read uses no values
  };
  std::vector<Item> items;  // empty with count_only
  std::uint64_t count = 0;  // of all records, before the filters and the limit
  bool more = false;        // the limit left items out
};

// True if the read filters or sorts this record by its version or create_index.
bool UsesVersionOf(const wire::RangeRead& read, const RecordHead& head);

// Holds at most `limit` records at a time, and takes O(n log limit) comparisons.
class RangeSelector {
 public:
  // `read` must outlive the selector. Its `range` and `as_of` are ignored.
  explicit RangeSelector(const wire::RangeRead& read) : read_(read) {}

  // Call it once for each key of the range, in any order. A sort by value needs all values.
  void Add(std::string_view key, const RecordHead& head, ValueView value);
  RangeSelection Finish() &&;

 private:
  const wire::RangeRead& read_;
  // Once `more` is set, the items are a heap whose top is the last one in the order.
  RangeSelection selection_;
};

}  // namespace quorate::storage
