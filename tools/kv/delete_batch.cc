#include "tools/kv/delete_batch.h"

#include <algorithm>
#include <string>
#include <utility>

namespace quorate::tools {
namespace {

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

}  // namespace

DeletedBatch DeleteAndReturnBatch(Client& client, const Range& range, std::uint32_t max_keys,
                                  const WriteOptions& options) {
  // A range transaction would accept these bounds, which are a mistake.
  if (!range.last.empty() && range.first >= range.last) {
    return {.reply = client.DeleteRange(range, max_keys, options)};
  }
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

}  // namespace quorate::tools
