#include "storage/state/ranges/selected_values.h"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/state/env/overlapped_reads.h"
#include "storage/state/history/read_history.h"
#include "storage/state/ranges/range_shape.h"

namespace quorate::storage {
namespace {

Result<std::string> ReadExistingValue(const ReadableState& state, std::string_view key,
                                      raft::Index as_of) {
  const auto record_of = [](PastRecord past) { return std::move(past.record); };
  Result<std::optional<Record>> found =
      as_of == 0 ? state.Get(key) : GetChangedAsOf(state, key, as_of).transform(record_of);
  if (!found) return Forward(found);
  std::optional<Record>& record = *found;
  if (!record) return FailForm();
  return std::move(record->value);
}

}  // namespace

bool ScansValues(const wire::RangeRead& read) {
  if (!UsesValues(read)) return false;
  if (!read.range().has_last() || read.sort_by() == wire::RangeRead::VALUE) return true;
  return read.limit() == 0 && read.min_mod_index() == 0 && read.max_mod_index() == 0 &&
         read.min_create_index() == 0 && read.max_create_index() == 0;
}

Status ReadSelectedValues(const ReadableState& state, const wire::RangeRead& read,
                          RangeSelection& selection) {
  std::vector<RangeSelection::Item*> unread;
  for (RangeSelection::Item& item : selection.items) {
    if (item.unread) unread.push_back(&item);
  }
  const auto read_value = [&](std::size_t number) {
    return ReadExistingValue(state.Uncounted(), unread[number]->key, read.as_of());
  };
  const auto touch = [&](std::size_t number) { return read_value(number).value_or("").size(); };
  ReadWindow window;
  for (std::size_t next = 0; next < unread.size(); ++next) {
    Result<std::string> value =
        window.ReadInList(next, unread.size(), touch, [&] { return read_value(next); });
    if (!value) return Forward(value);
    unread[next]->record.value = *std::move(value);
    unread[next]->unread = false;
  }
  return {};
}

}  // namespace quorate::storage
