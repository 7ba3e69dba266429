#include "storage/state/global/written_keys.h"

#include <string>

#include "raft/injected_bugs.h"
#include "storage/state/ranges/range_shape.h"

namespace quorate::storage {
namespace written_keys {
namespace {

// `write` is a command or an operation of a transaction.
template <typename Write>
void AddSingleKey(const Write& write, Spans& spans) {
  if (write.has_put()) spans.push_back(SpanOfKey(write.put().key()));
  if (write.has_delete_()) spans.push_back(SpanOfKey(write.delete_().key()));
  if (write.has_increment()) spans.push_back(SpanOfKey(write.increment().key()));
  if (write.has_append()) spans.push_back(SpanOfKey(write.append().key()));
  if (write.has_touch()) spans.push_back(SpanOfKey(write.touch().key()));
}

void AddRange(const std::string& first, const std::string& last, Spans& spans) {
  QUORATE_INJECTED_BUG(kUnannouncedRanges) return;
  if (last.empty() || first < last) spans.push_back({first, last});
}

void AddRangeOperation(const wire::RangeOperation& operation, Spans& spans) {
  if (operation.has_put()) spans.push_back(SpanOfKey(operation.put().key()));
  if (!operation.has_delete_()) return;
  const wire::KeyRange& range = operation.delete_().range();
  if (range.has_last()) return AddRange(range.first(), range.last(), spans);
  spans.push_back(SpanOfKey(range.first()));
}

bool ChangesSettings(const wire::ChangeGlobal& change) {
  return change.has_add() || change.has_remove() || change.wait_us() != 0;
}

}  // namespace
}  // namespace written_keys

KeySet::Span SpanOfKey(std::string_view key) {
  return {std::string(key), std::string(key) + '\0'};
}

Spans WrittenSpans(const wire::Command& command) {
  if (command.has_change_access() || command.has_change_history() ||
      written_keys::ChangesSettings(command.change_global())) {
    return Spans(1);
  }
  Spans spans;
  written_keys::AddSingleKey(command, spans);
  if (command.has_compare_and_set()) spans.push_back(SpanOfKey(command.compare_and_set().key()));
  if (command.has_delete_range()) {
    written_keys::AddRange(command.delete_range().first(), command.delete_range().last(), spans);
  }
  for (const auto* branch : {&command.transaction().then(), &command.transaction().otherwise()}) {
    for (const wire::Operation& operation : *branch) written_keys::AddSingleKey(operation, spans);
  }
  AllParts(
      command.range_transaction(), [](const wire::RangeCompare&) { return true; },
      [&spans](const wire::RangeOperation& operation) {
        written_keys::AddRangeOperation(operation, spans);
        return true;
      });
  return spans;
}

Spans SpansToAnnounce(const wire::Command& command, const KeySet& global) {
  if (global.empty()) return {};
  Spans spans = WrittenSpans(command);
  std::erase_if(spans, [&global](const KeySet::Span& span) {
    const KeySet::Span* const next = global.FindFrom(span.first);
    return next == nullptr || !span.EndsAfter(next->first);
  });
  return spans;
}

}  // namespace quorate::storage
