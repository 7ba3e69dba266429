#include "tools/kv/delete_batch.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "client/recipes/delete_all.h"
#include "client/types/errors.h"
#include "src/format/input_limits.h"

namespace quorate::tools {
namespace {

// Such bounds are a mistake. A range delete rejects them, but a transaction sees an empty range.
bool HasSwappedBounds(const Range& range) {
  return !range.last.empty() && range.first > range.last;
}

// Deletes the keys of `range` before `resume`, or all if that is empty. A node rejects the
// transaction, without a change, if the values exceed one reply.
DeletedBatch DeleteBefore(Client& client, const Range& range, const std::string& resume,
                          const WriteOptions& options) {
  RangeTransaction transaction;
  transaction.Then(RangeDelete{.keys = Range{range.first, resume.empty() ? range.last : resume},
                               .return_previous = true});
  Result<RangeTransactionReply> reply = client.ExecuteRange(transaction, options);
  if (!reply) return {.reply = std::unexpected(std::move(reply.error()))};
  RangeResult& result = reply->results.at(0);
  return {
      .reply = DeleteRangeReply{.deleted = result.count, .resume = resume, .write = reply->write},
      .previous = std::move(result.items)};
}

DeletedBatch DeleteAndReturnBatch(Client& client, const Range& range, std::uint32_t max_keys,
                                  const WriteOptions& options) {
  // A repeat must send the same write, so the bounds cannot depend on the keys that are left.
  if (!options.idempotency_key.empty()) return DeleteBefore(client, range, "", options);
  for (;; max_keys /= 2) {
    // A page is limited in bytes too, so its values nearly always fit in the reply.
    Result<ScanPage> page =
        client.Scan(range, {.page_items = max_keys, .node = options.node, .single_page = true});
    if (!page) return {.reply = std::unexpected(std::move(page.error()))};
    DeletedBatch batch = DeleteBefore(client, range, page->resume, options);
    if (batch.reply) return batch;
    const Error& error = batch.reply.error();
    if (error.maybe_applied()) batch.previous = std::move(page->items);
    if (error.code != ErrorCode::kTooLarge || max_keys == 1) return batch;
    max_keys = std::clamp(static_cast<std::uint32_t>(page->items.size()), 2U, max_keys);
  }
}

// The records are read first, in case the reply is lost. A repeat with an idempotency key returns
// them again, whatever the range holds by then.
DeletedBatch DeleteAndReturnAll(Client& client, const Range& range, const WriteOptions& options) {
  if (!options.idempotency_key.empty()) return DeleteBefore(client, range, "", options);
  constexpr std::uint32_t kPageItems = 10'000;
  // A reply needs less overhead than is counted here, so the node decides for up to 1,000 records.
  constexpr std::size_t kMaxCountedBytes =
      input_limits::kMaxRangeResultBytes + 1'000 * input_limits::kResultBytesPerRecord;
  std::vector<Item> items;
  std::size_t bytes = 0;
  Range rest = range;
  do {
    Result<ScanPage> page =
        client.Scan(rest, {.page_items = kPageItems, .node = options.node, .single_page = true});
    if (!page) return {.reply = std::unexpected(std::move(page.error()))};
    for (const Item& item : page->items) {
      bytes += item.key.size() + item.value.size() + input_limits::kResultBytesPerRecord;
    }
    if (bytes > kMaxCountedBytes) {
      return {.reply = std::unexpected(internal::MakeError(ErrorCode::kTooLarge, ErrorClass::kFinal,
                                                           "the records exceed one reply", bytes,
                                                           input_limits::kMaxRangeResultBytes))};
    }
    std::ranges::move(page->items, std::back_inserter(items));
    rest.first = std::move(page->resume);
  } while (!rest.first.empty());
  DeletedBatch batch = DeleteBefore(client, range, "", options);
  if (!batch.reply && batch.reply.error().maybe_applied()) batch.previous = std::move(items);
  return batch;
}

}  // namespace

DeletedBatch DeleteBatch(Client& client, const Range& range, std::uint32_t max_keys,
                         WriteOptions options) {
  if (std::exchange(options.return_previous, false) && !HasSwappedBounds(range)) {
    return DeleteAndReturnBatch(client, range, max_keys, options);
  }
  return {.reply = client.DeleteRange(range, max_keys, options)};
}

DeletedBatch DeleteWholeRange(Client& client, const Range& range, WriteOptions options) {
  const bool previous = std::exchange(options.return_previous, false) && !HasSwappedBounds(range);
  DeletedBatch batch = previous ? DeleteAndReturnAll(client, range, options)
                                : DeletedBatch{.reply = client.DeleteAll(range, options)};
  if (batch.reply) return batch;
  Error& error = batch.reply.error();
  const bool has_key = !options.idempotency_key.empty();
  error = previous && has_key
              ? internal::AdviseSteps(error, "add --step 1000 and omit --idempotency-key", false)
              : internal::AdviseSteps(error, "add --step 1000", has_key);
  return batch;
}

}  // namespace quorate::tools
