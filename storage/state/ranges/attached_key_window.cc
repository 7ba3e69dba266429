#include "storage/state/ranges/attached_key_window.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <span>

#include "base/bytes.h"
#include "storage/state/skip_limit.h"

namespace quorate::storage {
namespace {

// Stepping over this many deleted rows takes about as long as the disk read that it may save.
constexpr std::size_t kMaxSkipsToAttachedKey = 1024;

}  // namespace

std::size_t TouchHead(const ReadableState& state, std::string_view key) {
  const auto record = state.Uncounted().GetShared(key, /*with_value=*/false).value_or(std::nullopt);
  return record ? record->stored.size() : 0;
}

std::vector<std::string> AttachedKeyWindow::RowsFrom(std::uint64_t id, std::string_view key,
                                                     std::size_t max) const {
  const SkipLimit limit(kMaxSkipsToAttachedKey);
  return state_.RowNames(row_name_(id, key), PrefixEnd(row_name_(id, {})), max)
      .value_or(std::vector<std::string>());
}

std::size_t AttachedKeyWindow::LoadFrom(std::uint64_t id, std::string_view key,
                                        std::size_t count) const {
  std::vector<std::string> rows = RowsFrom(id, key, count);
  std::span later(std::ranges::find(ids_, id), ids_.end());
  if (!later.empty()) later = later.subspan(1, std::min(later.size() - 1, count - rows.size()));
  OverlapReads(later.size(), [&](std::size_t number) {
    const std::vector<std::string> first = RowsFrom(later[number], {}, 1);
    return first.empty() ? 0 : first.front().size();
  });
  for (const std::uint64_t next : later) {
    if (rows.size() == count) break;
    std::ranges::move(RowsFrom(next, {}, count - rows.size()), std::back_inserter(rows));
  }
  const std::size_t prefix_bytes = row_name_(id, {}).size();
  OverlapReads(rows.size(), [&](std::size_t number) {
    return TouchHead(state_, std::string_view(rows[number]).substr(prefix_bytes));
  });
  return rows.size();
}

}  // namespace quorate::storage
