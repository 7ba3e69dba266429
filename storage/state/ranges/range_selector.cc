#include "storage/state/ranges/range_selector.h"

#include <algorithm>
#include <compare>
#include <utility>

#include "storage/state/ranges/range_shape.h"

namespace quorate::storage {
namespace {

bool WithinFilter(std::uint64_t index, std::uint64_t min, std::uint64_t max) {
  return index >= min && (max == 0 || index <= max);
}

bool PassesFilters(const wire::RangeRead& read, const RecordHead& head) {
  return WithinFilter(head.mod_index, read.min_mod_index(), read.max_mod_index()) &&
         WithinFilter(head.create_index, read.min_create_index(), read.max_create_index());
}

struct SortedFields {
  std::string_view key;
  const RecordHead& head;
  std::string_view value;
};

SortedFields FieldsOf(const RangeSelection::Item& item) {
  return {item.key, item.record, item.record.value};
}

std::strong_ordering CompareField(wire::RangeRead::SortBy field, const SortedFields& a,
                                  const SortedFields& b) {
  switch (field) {
    case wire::RangeRead::VERSION:
      return a.head.version <=> b.head.version;
    case wire::RangeRead::CREATE_INDEX:
      return a.head.create_index <=> b.head.create_index;
    case wire::RangeRead::MOD_INDEX:
      return a.head.mod_index <=> b.head.mod_index;
    case wire::RangeRead::VALUE:
      return a.value <=> b.value;
    default:
      return a.key <=> b.key;
  }
}

// Keys break ties, so the result does not depend on the library's sorting algorithm.
struct ReadOrder {
  const wire::RangeRead& read;

  bool operator()(const SortedFields& a, const SortedFields& b) const {
    const std::strong_ordering order = CompareField(read.sort_by(), a, b);
    if (std::is_eq(order)) return a.key < b.key;
    return read.descending() ? std::is_gt(order) : std::is_lt(order);
  }
  bool operator()(const RangeSelection::Item& a, const RangeSelection::Item& b) const {
    return (*this)(FieldsOf(a), FieldsOf(b));
  }
};

}  // namespace

bool UsesVersionOf(const wire::RangeRead& read, const RecordHead& head) {
  const bool uses_versions = read.sort_by() == wire::RangeRead::VERSION ||
                             read.sort_by() == wire::RangeRead::CREATE_INDEX ||
                             read.min_create_index() > 1 || read.max_create_index() != 0;
  return uses_versions && !read.count_only() &&
         WithinFilter(head.mod_index, read.min_mod_index(), read.max_mod_index());
}

void RangeSelector::Add(std::string_view key, const RecordHead& head, ValueView value) {
  ++selection_.count;
  if (read_.count_only() || !PassesFilters(read_, head)) return;
  if (!UsesValues(read_)) value = {};
  const std::string_view text = value.text_or_empty();
  std::vector<RangeSelection::Item>& items = selection_.items;
  if (read_.limit() == 0 || items.size() < read_.limit()) {
    items.push_back({std::string(key), {head, std::string(text)}, value.unread(), value.size()});
    return;
  }
  const ReadOrder order{read_};
  if (!std::exchange(selection_.more, true)) std::make_heap(items.begin(), items.end(), order);
  if (!order(SortedFields{key, head, text}, FieldsOf(items.front()))) return;
  std::pop_heap(items.begin(), items.end(), order);
  items.back() = {std::string(key), {head, std::string(text)}, value.unread(), value.size()};
  std::push_heap(items.begin(), items.end(), order);
}

RangeSelection RangeSelector::Finish() && {
  std::vector<RangeSelection::Item>& items = selection_.items;
  const ReadOrder order{read_};
  if (!std::is_sorted(items.begin(), items.end(), order)) {
    std::sort(items.begin(), items.end(), order);
  }
  if (read_.keys_only()) {
    for (RangeSelection::Item& item : items) item.record.value.clear();
  }
  return std::move(selection_);
}

}  // namespace quorate::storage
