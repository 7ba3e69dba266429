#include "client/proto/duplicate_keys.h"

#include <algorithm>
#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

#include "client/proto/wire.pb.h"

namespace quorate::wire {
namespace {

// A put or a delete, at any depth below the branch that is being checked.
struct WriteTarget {
  std::string_view key;
  const KeyRange* deleted = nullptr;  // null for a put
  // The operation of that branch that contains this write. Writes within one nested transaction do
  // not conflict here: they were checked before, or are in opposite branches.
  const RangeOperation* operation = nullptr;
  std::size_t next_foreign = 0;  // the position of the next sorted put of another operation
};

// `puts` are sorted by key.
bool DeletesForeignPut(const WriteTarget& deletion, std::span<const WriteTarget> puts) {
  auto put = std::partition_point(puts.begin(), puts.end(),
                                  [&](const WriteTarget& one) { return one.key < deletion.key; });
  if (put != puts.end() && put->operation == deletion.operation) {
    put = puts.begin() + static_cast<std::ptrdiff_t>(put->next_foreign);
  }
  if (put == puts.end()) return false;
  const KeyRange& range = *deletion.deleted;
  if (!range.has_last()) return put->key == range.first();
  return range.last().empty() || put->key < range.last();
}

// Reorders `writes`.
bool HasConflict(std::span<WriteTarget> writes) {
  const auto deletions = std::partition(
      writes.begin(), writes.end(), [](const WriteTarget& one) { return one.deleted == nullptr; });
  const std::span<WriteTarget> puts(writes.begin(), deletions);
  std::sort(puts.begin(), puts.end(),
            [](const WriteTarget& a, const WriteTarget& b) { return a.key < b.key; });
  std::size_t next_foreign = puts.size();
  for (std::size_t i = puts.size(); i-- > 0;) {
    puts[i].next_foreign = next_foreign;
    if (i == 0 || puts[i - 1].operation == puts[i].operation) continue;
    if (puts[i - 1].key == puts[i].key) return true;
    next_foreign = i;
  }
  return std::any_of(deletions, writes.end(),
                     [&](const WriteTarget& one) { return DeletesForeignPut(one, puts); });
}

// Appends the puts and deletes of both branches to `writes`.
// NOLINTNEXTLINE(misc-no-recursion): the parser limits the depth
bool FindDuplicate(const RangeTransaction& transaction, std::vector<WriteTarget>& writes) {
  for (const auto* branch : {&transaction.then(), &transaction.otherwise()}) {
    const std::size_t first = writes.size();
    for (const RangeOperation& operation : *branch) {
      const std::size_t earlier = writes.size();
      if (operation.has_put() && operation.put().update() == RangePut::NONE) {
        writes.push_back({operation.put().key()});
      } else if (operation.has_delete_()) {
        writes.push_back({operation.delete_().range().first(), &operation.delete_().range()});
      } else if (operation.has_transaction() && FindDuplicate(operation.transaction(), writes)) {
        return true;
      }
      for (WriteTarget& write : std::span(writes).subspan(earlier)) write.operation = &operation;
    }
    if (branch->size() > 1 && HasConflict(std::span(writes).subspan(first))) return true;
  }
  return false;
}

}  // namespace

bool HasDuplicateKey(const RangeTransaction& transaction) {
  std::vector<WriteTarget> writes;
  return FindDuplicate(transaction, writes);
}

}  // namespace quorate::wire
