#include "client/recipes/txn_attempt.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "client/operations/make_call.h"
#include "client/operations/writes.h"
#include "client/proto/stored_number.h"
#include "client/recipes/calls.h"

namespace quorate {
namespace internal {
namespace {

// `stored` is the key in the snapshot, or null. Only a put that keeps the expiry needs it.
Item ItemOfPut(const RangePut& put, const Item* stored, bool keys_only) {
  Item item{.key = put.key, .value = keys_only ? "" : put.value, .lease = put.lease};
  if (put.ttl.count() != 0) item.ttl = put.ttl;
  if (put.keep_expiry && stored != nullptr) {
    item.ttl = stored->ttl;
    item.attached = stored->attached;
    item.lease = stored->lease;
  }
  return item;
}

// A single key is cheaper for the cluster than a range with one key.
KeyOrRange KeyIfSingle(const std::string& first, const std::string& last) {
  if (!first.empty() && last == KeyAfter(first)) return first;
  return Range{first, last};
}

template <typename Map>
void EraseRange(Map& map, const Range& range) {
  map.erase(map.lower_bound(range.first),
            range.last.empty() ? map.end() : map.lower_bound(range.last));
}

}  // namespace

bool TxnAttempt::Require(Validation<ErrorPtr> valid) {
  if (!valid && !failure_) failure_ = std::move(*valid.error());
  return !failure_;
}

Result<TxnAttempt::Items> TxnAttempt::Read(const SnapshotQuery& query) {
  Result<Items> items = reader_(query);
  if (items) {
    ttl_reads_.Track(*items, /*is_scan=*/query.keys.empty());
  } else {
    failure_ = items.error();
  }
  return items;
}

Result<TxnAttempt::Items> TxnAttempt::Get(const std::vector<std::string>& keys) {
  SnapshotQuery query;
  for (const std::string& key : keys) {
    if (Require(ValidateKey(key)) && increments_.contains(key)) ResolveIncrements(RangeOfKey(key));
    const auto put = puts_.find(key);
    const bool needs_read = put != puts_.end() ? put->second.keep_expiry : !deleted_.Contains(key);
    if (needs_read) query.keys.push_back(key);
  }
  if (failure_) return std::unexpected(*failure_);
  Result<Items> stored = query.keys.empty() ? Items() : Read(query);
  if (!stored) return stored;

  std::map<std::string_view, const Item*> by_key;
  for (const Item& item : *stored) by_key.emplace(item.key, &item);
  const auto find = [&by_key](std::string_view key) -> const Item* {
    const auto found = by_key.find(key);
    return found != by_key.end() ? found->second : nullptr;
  };
  for (const std::string& key : query.keys) {
    const Item* const item = find(key);
    read_keys_.emplace(key, item != nullptr ? item->revision : 0);
  }
  Items items;
  for (const std::string& key : keys) {
    const Item* const item = find(key);
    if (const auto put = puts_.find(key); put != puts_.end()) {
      items.push_back(ItemOfPut(put->second, item, /*keys_only=*/false));
    } else if (item != nullptr) {
      items.push_back(*item);
    }
  }
  return items;
}

void TxnAttempt::Merge(const Range& range, Items stored, bool keys_only, Items& out) const {
  auto put = puts_.lower_bound(range.first);
  const auto add_puts_below = [&](std::string_view last) {
    for (; put != puts_.end() && IsBelow(put->first, last); ++put) {
      out.push_back(ItemOfPut(put->second, nullptr, keys_only));
    }
  };
  for (Item& item : stored) {
    add_puts_below(item.key);
    if (put != puts_.end() && put->first == item.key) {
      out.push_back(ItemOfPut(put->second, &item, keys_only));
      ++put;
    } else if (!deleted_.Contains(item.key)) {
      out.push_back(std::move(item));
    }
  }
  add_puts_below(range.last);
}

// A limited scan may need several reads, because this transaction's deletes hide stored keys.
Result<TxnAttempt::Items> TxnAttempt::Scan(const Range& range, const TxnScanOptions& options) {
  if (Require(ValidateRange(range))) ResolveIncrements(range);
  if (failure_) return std::unexpected(*failure_);
  constexpr std::uint64_t kUnreachable = std::numeric_limits<std::uint64_t>::max() / 2;
  const bool limited = options.limit != 0 && options.limit < kUnreachable;
  const auto full = [&](const Items& items) { return limited && items.size() >= options.limit; };

  Items items;
  for (Range rest = range; IsBelow(rest.first, rest.last) && !full(items);) {
    std::string covered = rest.last;  // the end of the part that this step covers
    if (const std::string* end = deleted_.EndOfRangeWith(rest.first)) {
      covered = *end;
    } else {
      const std::uint64_t limit =
          limited ? options.limit - items.size() + deleted_.CountIn(rest) : 0;
      Result<Items> stored = Read(
          {.first = rest.first, .last = rest.last, .limit = limit, .keys_only = options.keys_only});
      if (!stored) return stored;
      if (limited && stored->size() >= limit) covered = KeyAfter(stored->back().key);
      Merge({rest.first, covered}, *std::move(stored), options.keys_only, items);
    }
    if (covered.empty()) break;
    rest.first = std::move(covered);
  }

  Range read = range;
  if (full(items)) {
    items.resize(options.limit);
    read.last = KeyAfter(items.back().key);
  }
  read_ranges_.Add(std::move(read));
  return items;
}

void TxnAttempt::Put(std::string_view key, std::string_view value, const TxnPutOptions& options) {
  if (!Require(ValidateKey(key)) || !Require(ValidateExpiry(options.ttl, options.lease))) return;
  if (options.keep_expiry && (options.ttl.count() != 0 || options.lease != 0)) {
    Require(Invalid("a put cannot both keep the key's expiry and set a TTL or a lease"));
    return;
  }
  const auto [entry, is_first] = puts_.try_emplace(std::string(key));
  RangePut& put = entry->second;
  // After the transaction's own put or delete, the expiry to keep is the one that it left.
  if (is_first || !options.keep_expiry) {
    put = {.key = entry->first,
           .lease = options.lease,
           .ttl = options.ttl,
           .keep_expiry = options.keep_expiry && !deleted_.Contains(key)};
  }
  put.value = value;
  deleted_.Remove(key);
  increments_.erase(put.key);
}

void TxnAttempt::Increment(std::string_view key, std::int64_t by) {
  if (!Require(ValidateKey(key))) return;
  const std::string name(key);
  if (puts_.contains(key) || deleted_.Contains(key)) return ReadAndIncrement(name, by);
  std::int64_t& pending = increments_[name];
  std::int64_t total = 0;
  if (__builtin_add_overflow(pending, by, &total)) return ReadAndIncrement(name, by);
  pending = total;
}

void TxnAttempt::ResolveIncrements(const Range& range) {
  auto next = increments_.lower_bound(range.first);
  while (next != increments_.end() && IsBelow(next->first, range.last)) {
    const auto increment = increments_.extract(next++);
    ReadAndIncrement(increment.key(), increment.mapped());
  }
}

void TxnAttempt::ReadAndIncrement(const std::string& key, std::int64_t by) {
  // Get() would also read the stored key for the expiry that a put keeps.
  const auto put = puts_.find(key);
  const Result<Items> items =
      put != puts_.end() ? Items{ItemOfPut(put->second, nullptr, /*keys_only=*/false)} : Get({key});
  if (!items) return;
  const std::optional<std::int64_t> number =
      items->empty() ? 0 : wire::ParseStoredNumber(items->front().value);
  std::int64_t sum = 0;
  if (!number) {
    failure_ = MakeError(ErrorCode::kNotANumber, ErrorClass::kFinal,
                         "the value to increment is not a signed 64-bit decimal number");
  } else if (__builtin_add_overflow(*number, by, &sum)) {
    failure_ = MakeError(ErrorCode::kOutOfRange, ErrorClass::kFinal,
                         "the sum of an increment does not fit into 64 bits");
  } else {
    Put(key, std::to_string(sum), {.keep_expiry = true});
  }
}

void TxnAttempt::Delete(std::string_view key) {
  if (Require(ValidateKey(key))) DeleteRange(RangeOfKey(key));
}

void TxnAttempt::DeleteRange(const Range& range) {
  if (!IsBelow(range.first, range.last)) return;
  EraseRange(puts_, range);
  EraseRange(increments_, range);
  deleted_.Add(range);
}

// A single read of one key always shows one state.
bool TxnAttempt::NeedsTtlCheck() const {
  const bool has_one_read =
      ttl_reads_.reads() == 1 && read_keys_.size() == 1 && read_ranges_.ranges().empty();
  return !has_one_read && ttl_reads_.any_used();
}

RangeTransaction TxnAttempt::Commit() const {
  RangeTransaction commit;
  // A key with the same revision has the same value, and that comparison needs no history.
  for (const auto& [key, revision] : read_keys_) {
    if (read_ranges_.Contains(key)) continue;
    commit.When(RangeCompare::Revision(key, Relation::kEqual, revision));
  }
  for (const auto& [first, last] : read_ranges_.ranges()) {
    commit.When(RangeCompare::UnchangedSince(Range{first, last}, snapshot_.index));
  }
  if (has_writes()) AddWrites(commit);
  ttl_reads_.AddComparisons(commit);
  return commit;
}

void TxnAttempt::AddWrites(RangeTransaction& commit) const {
  for (const auto& [first, last] : deleted_.ranges()) {
    commit.Then(RangeDelete{KeyIfSingle(first, last)});
  }
  for (const auto& [key, put] : puts_) commit.Then(put);
  for (const auto& [key, by] : increments_) commit.Then(Change::Increment(key, by));
}

// A key never returns to an earlier revision, but an absent key can become absent again.
bool TxnAttempt::CommitsAtMostOnce() const {
  const auto replaces_read_key = [this](const auto& read) {
    return read.second != 0 && (puts_.contains(read.first) || deleted_.Contains(read.first));
  };
  const auto in_read_range = [this](const auto& put) { return read_ranges_.Contains(put.first); };
  return std::ranges::any_of(read_keys_, replaces_read_key) ||
         std::ranges::any_of(puts_, in_read_range);
}

}  // namespace internal

Result<GetReply> Txn::Get(StringViewArg key) {
  Result<std::vector<Item>> items = attempt_.Get({std::string(key)});
  if (!items) return std::unexpected(std::move(items.error()));
  GetReply reply;
  reply.token = attempt_.snapshot();
  if (items->empty()) return reply;
  Item& item = items->front();
  reply.found = true;
  reply.value = std::move(item.value);
  reply.revision = item.revision;
  reply.ttl = item.ttl;
  reply.create_revision = item.create_revision;
  reply.version = item.version;
  reply.lease = item.lease;
  return reply;
}

Result<std::vector<Item>> Txn::MultiGet(const KeysArg& keys) {
  return attempt_.Get(keys.get());
}

Result<std::vector<Item>> Txn::Scan(const Range& range, const TxnScanOptions& o) {
  return attempt_.Scan(range, o);
}

void Txn::Put(StringViewArg key, StringViewArg value, const TxnPutOptions& o) {
  attempt_.Put(key, value, o);
}

void Txn::Increment(StringViewArg key, std::int64_t by) {
  attempt_.Increment(key, by);
}

void Txn::Delete(StringViewArg key) {
  attempt_.Delete(key);
}

void Txn::DeleteRange(const Range& range) {
  attempt_.DeleteRange(range);
}

void Txn::Abort() {
  attempt_.Abort();
}

const Token& Txn::snapshot() const {
  return attempt_.snapshot();
}

}  // namespace quorate
