#include "tools/kv/delete_batch.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <string>
#include <utility>

#include "client/recipes/delete_all.h"
#include "src/format/input_limits.h"

namespace quorate::tools {
namespace {

// A repeat with an idempotency key must send the same steps, even from another release.
constexpr std::uint32_t kDefaultBatchKeys = 500;

// Deletes the keys of `range` before `resume`, or all if that is empty. A node rejects the
// transaction, without a change, if the values exceed one reply.
DeletedBatch DeleteBefore(Client& client, const Range& range, const std::string& resume,
                          const WriteOptions& options) {
  RangeTransaction transaction;
  transaction.Then(RangeDelete{.keys = Range{range.first, resume.empty() ? range.last : resume},
                               .return_previous = true});
  Result<RangeTransactionReply> reply = client.ExecuteRange(transaction, options);
  if (!reply) return {.reply = tl::make_unexpected(std::move(reply.error()))};
  RangeResult& result = reply->results.at(0);
  return {
      .reply = DeleteRangeReply{.deleted = result.count, .resume = resume, .write = reply->write},
      .previous = std::move(result.items)};
}

DeletedBatch DeleteAndReturnBatch(Client& client, const Range& range, std::uint32_t max_keys,
                                  const WriteOptions& options) {
  if (internal::IsInverted(range)) return {.reply = client.DeleteRange(range, max_keys, options)};
  // A repeat must send the same write, so the bounds cannot depend on the keys that are left.
  if (!options.idempotency_key.empty()) return DeleteBefore(client, range, "", options);
  for (;; max_keys /= 2) {
    // A page is limited in bytes too, so its values nearly always fit in the reply.
    Result<ScanPage> page =
        client.Scan(range, {.page_items = max_keys, .node = options.node, .single_page = true});
    if (!page) return {.reply = tl::make_unexpected(std::move(page.error()))};
    DeletedBatch batch = DeleteBefore(client, range, page->resume, options);
    if (batch.reply) return batch;
    const Error& error = batch.reply.error();
    if (error.maybe_applied()) batch.previous = std::move(page->items);
    if (error.code != ErrorCode::kTooLarge || max_keys == 1) return batch;
    max_keys = std::clamp(static_cast<std::uint32_t>(page->items.size()), 2U, max_keys);
  }
}

// Returns nothing if the range is too large. Its records are read first, in case that reply is
// lost.
std::optional<DeletedBatch> DeleteAndReturnAll(Client& client, const Range& range,
                                               const WriteOptions& options) {
  constexpr std::uint32_t kPageItems = 10'000;
  std::vector<Item> items;
  std::size_t bytes = 0;
  Range rest = range;
  do {
    Result<ScanPage> page =
        client.Scan(rest, {.page_items = kPageItems, .node = options.node, .single_page = true});
    if (!page) return DeletedBatch{.reply = tl::make_unexpected(std::move(page.error()))};
    for (const Item& item : page->items) {
      bytes += item.key.size() + item.value.size() + input_limits::kResultBytesPerRecord;
    }
    if (bytes > input_limits::kMaxAtomicDeleteBytes) return std::nullopt;
    std::ranges::move(page->items, std::back_inserter(items));
    rest.first = std::move(page->resume);
  } while (!rest.first.empty());
  DeletedBatch batch = DeleteBefore(client, range, "", options);
  if (batch.reply) return batch;
  if (batch.reply.error().code == ErrorCode::kTooLarge) return std::nullopt;
  if (batch.reply.error().maybe_applied()) batch.previous = std::move(items);
  return batch;
}

}  // namespace

DeletedBatch DeleteBatch(Client& client, const Range& range, std::uint32_t max_keys,
                         WriteOptions options) {
  if (max_keys == 0) max_keys = kDefaultBatchKeys;
  if (std::exchange(options.return_previous, false)) {
    return DeleteAndReturnBatch(client, range, max_keys, options);
  }
  return {.reply = client.DeleteRange(range, max_keys, options)};
}

DeletedBatch DeleteWholeOrFirstBatch(Client& client, const Range& range, WriteOptions options) {
  if (!std::exchange(options.return_previous, false)) {
    return {.reply = internal::DeleteWholeOrFirstStep(client, range, kDefaultBatchKeys, options)};
  }
  if (options.idempotency_key.empty() && !internal::IsInverted(range)) {
    if (auto whole = DeleteAndReturnAll(client, range, options)) return *std::move(whole);
  }
  return DeleteAndReturnBatch(client, range, kDefaultBatchKeys, options);
}

}  // namespace quorate::tools
