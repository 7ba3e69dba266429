// The read interface that commands (KeySpace) and snapshots of the state (StateView) share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "storage/state/key_order.h"
#include "storage/state/record.h"
#include "storage/state/stored_record.h"

namespace quorate::storage {

// Records are the users' keys. Rows are internal data, such as sessions, leases and history.
enum class Family : std::uint8_t { kRecords, kRows };

// Iterates over a range of one family in byte order, or in its reverse. When Valid() is false,
// status() tells an error from the end of the range. For one thread.
class Cursor {
 public:
  virtual ~Cursor() = default;

  virtual bool Valid() const = 0;
  // Both are valid until the cursor moves. A record is encoded as in stored_record.h.
  virtual std::string_view key() const = 0;
  // If a separate value cannot be read, the result has the right size but is no valid record, and
  // status() has the error.
  virtual std::string_view stored() const = 0;
  // What is known of stored() without reading a separate value.
  struct Outline {
    std::string_view start;  // includes the head of a record
    std::size_t bytes = 0;
  };
  virtual Outline outline() const {
    const std::string_view whole = stored();
    return {whole, whole.size()};
  }
  virtual void Next() = 0;
  // Moves to the first key at or after `target`. Requires Valid() and `target` > key(). A
  // descending cursor moves to the highest key below `target`, which must not be above key().
  virtual void Seek(std::string_view target) = 0;
  // Lets a descending cursor skip rows above `target`, so that few steps remain to the lowest of
  // them. It suits only rows that are written in ascending order and have not been deleted: another
  // lowest row may be skipped too, and a deleted one above `target` may reappear. Requires Valid().
  virtual void Approach(std::string_view /*target*/) {}
  virtual Status status() const = 0;
};

// The error for a cursor whose stored() is no valid record.
std::unexpected<Error> FailRecordAt(const Cursor& cursor);

// All ranges are [first, last), where an empty `last` means no upper bound.
class ReadableState {
 public:
  virtual ~ReadableState() = default;

  virtual Result<std::optional<Record>> Get(std::string_view key) const = 0;
  // Like Get(), and counted and priced alike. Without `with_value`, a separate value may stay
  // unread.
  virtual Result<std::optional<SharedRecord>> GetShared(std::string_view key,
                                                        bool with_value) const;
  // Like GetShared() without the value, but any value above SharedRecord::kMaxHeadLookupBytes may
  // stay unread. The record must therefore not reach the history.
  virtual Result<std::optional<SharedRecord>> GetHead(std::string_view key) const {
    return GetShared(key, /*with_value=*/false);
  }
  // Past rows may be references, so they are read only with cursors.
  virtual Result<std::optional<std::string>> GetRow(std::string_view name) const = 0;
  // The cursor copies the bounds. It must not be used after this object is written to or destroyed.
  virtual Result<std::unique_ptr<Cursor>> NewCursor(Family family, std::string_view first,
                                                    std::string_view last) const = 0;
  // Only views can descend. Other states fail with kInvalid.
  virtual Result<std::unique_ptr<Cursor>> NewOrderedCursor(KeyOrder order, Family family,
                                                           std::string_view first,
                                                           std::string_view last) const;

  // The arguments are valid only during the call. Returns false to stop.
  using Visitor =
      std::function<bool(std::string_view key, const RecordHead& head, std::string_view value)>;
  enum class Caching : std::uint8_t { kFill, kBypass };
  struct VisitOptions {
    KeyOrder order{};
    // If false, a value that would need a read of its own may be passed as empty.
    bool with_values = true;
    Caching caching = Caching::kFill;
  };
  // Visits the records of a range.
  virtual Status Visit(std::string_view first, std::string_view last, VisitOptions options,
                       const Visitor& visit) const;
  Status ForEach(std::string_view first, std::string_view last, const Visitor& visit) const {
    return Visit(first, last, {}, visit);
  }
  Status ForEachHead(std::string_view first, std::string_view last, Caching caching,
                     const Visitor& visit) const {
    return Visit(first, last, {.with_values = false, .caching = caching}, visit);
  }

  // The same state for reads that only load data early, and must not count as work.
  virtual const ReadableState& Uncounted() const { return *this; }

  // These return the first `max` keys or row names of a range.
  Result<std::vector<std::string>> Keys(std::string_view first, std::string_view last,
                                        std::size_t max) const;
  Result<std::vector<std::string>> RowNames(std::string_view first, std::string_view last,
                                            std::size_t max) const;
};

}  // namespace quorate::storage
