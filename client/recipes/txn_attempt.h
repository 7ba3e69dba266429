// One run of a Transact function: the keys and ranges that it read, and its buffered writes. It
// performs no I/O itself.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/validation.h"
#include "client/recipes/key_ranges.h"
#include "client/recipes/ttl_reads.h"
#include "client/types/errors.h"
#include "quorate/range_transaction.h"
#include "quorate/transact.h"

namespace quorate::internal {

// A read of the snapshot: some keys, or a range if `keys` is empty.
struct SnapshotQuery {
  std::vector<std::string> keys{};
  std::string first{};
  std::string last{};
  std::uint64_t limit = 0;
  bool keys_only = false;

  friend auto operator<=>(const SnapshotQuery&, const SnapshotQuery&) = default;
};

class TxnAttempt {
 public:
  using Items = std::vector<Item>;
  // Returns the items of the query that exist in the snapshot.
  using Reader = std::function<Result<Items>(const SnapshotQuery&)>;

  TxnAttempt(const Token& snapshot, Reader reader)
      : snapshot_(snapshot), reader_(std::move(reader)) {}

  // These implement Txn.
  Result<Items> Get(const std::vector<std::string>& keys);
  Result<Items> Scan(const Range& range, const TxnScanOptions& options);
  void Put(std::string_view key, std::string_view value, const TxnPutOptions& options);
  void Increment(std::string_view key, std::int64_t by);
  void Delete(std::string_view key);
  void DeleteRange(const Range& range);
  void Abort() { aborted_ = true; }
  const Token& snapshot() const { return snapshot_; }

  // The first failed read or invalid argument. All later reads fail with it.
  const std::optional<Error>& failure() const { return failure_; }
  bool has_writes() const {
    return !aborted_ && !(puts_.empty() && increments_.empty() && deleted_.ranges().empty());
  }
  // TTLs have no history, so one may be newer than the snapshot. True if only a commit can show
  // that the used ones belong to the same state as the other reads.
  bool NeedsTtlCheck() const;
  // The transaction that applies any writes if all reads still have the same answers.
  RangeTransaction Commit() const;
  // True if the commit's writes falsify its own comparisons forever, so that at most one copy of it
  // can succeed.
  bool CommitsAtMostOnce() const;

 private:
  // Records the first failure. Returns false if there has been one.
  bool Require(Validation<ErrorPtr> valid);
  Result<Items> Read(const SnapshotQuery& query);
  // Turns the pending increments in the range into puts, for a read that must see their sums.
  void ResolveIncrements(const Range& range);
  void ReadAndIncrement(const std::string& key, std::int64_t by);
  // Appends the keys of `range` as this transaction sees them, given those of the snapshot.
  void Merge(const Range& range, Items stored, bool keys_only, Items& out) const;
  void AddWrites(RangeTransaction& commit) const;

  const Token snapshot_;
  const Reader reader_;
  std::map<std::string, std::uint64_t, std::less<>> read_keys_;  // to revisions; 0: absent
  KeyRanges read_ranges_;
  TtlReads ttl_reads_;
  std::map<std::string, RangePut, std::less<>> puts_;
  KeyRanges deleted_;                                            // contains no key of `puts_`
  std::map<std::string, std::int64_t, std::less<>> increments_;  // of keys without another write
  bool aborted_ = false;
  std::optional<Error> failure_;
};

}  // namespace quorate::internal
