#include "storage/state/watch/saved_changes.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "base/little_endian.h"
#include "base/situation.h"
#include "base/varint.h"
#include "raft/injected_bugs.h"

namespace quorate::storage {
namespace {

constexpr std::size_t kSavedHeaderBytes = 2 * sizeof(raft::Index);
constexpr std::size_t kSavedChecksumBytes = sizeof(std::uint32_t);
constexpr raft::Index kSavedMetaIndex = std::numeric_limits<raft::Index>::max();
constexpr raft::Index kSavedSummaryIndex = kSavedMetaIndex - 1;

void AppendSavedText(std::string& out, std::optional<std::string_view> text) {
  AppendVarint(out, text ? text->size() + 1 : 0);
  if (text) out.append(*text);
}

void AppendSavedMeta(std::string& out, const std::optional<RecordMeta>& meta) {
  if (!meta) return AppendSavedText(out, std::nullopt);
  std::string fields;
  AppendVarints(fields, meta->mod_index, meta->create_index, meta->version, meta->lease);
  AppendSavedText(out, fields);
}

void AppendSavedChange(std::string& out, const KeyChange& change) {
  if (change.record || change.previous_record) {
    AppendVarint(out, kSavedMetaIndex);
    AppendSavedText(out, "");
    AppendSavedMeta(out, change.record);
    AppendSavedMeta(out, change.previous_record);
  }
  AppendVarint(out, change.index);
  AppendSavedText(out, change.key);
  AppendSavedText(out, change.value);
  AppendSavedText(out, change.previous);
}

void AppendSavedSummary(std::string& out, const ChangeSummary& summary) {
  const auto append = [&](std::string_view first, std::optional<std::string_view> last,
                          raft::Index index) {
    std::string number;
    AppendVarint(number, index);
    AppendSavedChange(out, {kSavedSummaryIndex, first, last, number});
  };
  append("", std::nullopt, summary.start());
  for (const ChangedSpan& span : summary.spans()) append(span.first, span.last, span.index);
}

bool ParseSavedSummaryPart(const KeyChange& part, ChangeSummary& summary) {
  std::string_view number = part.previous.value_or(std::string_view());
  const std::optional<std::uint64_t> index = TakeVarint(number);
  if (!index) return false;
  if (part.value) {
    summary.Add(part.key, *part.value, *index);
  } else {
    summary = ChangeSummary(*index);
  }
  return true;
}

bool TakeSavedText(std::string_view& in, std::optional<std::string_view>& text) {
  const std::optional<std::uint64_t> size = TakeVarint(in);
  if (!size || *size > in.size() + 1) return false;
  if (*size == 0) return true;
  text = in.substr(0, *size - 1);
  in.remove_prefix(*size - 1);
  return true;
}

std::optional<KeyChange> TakeSavedFields(std::string_view& in) {
  KeyChange change;
  std::optional<std::string_view> key;
  const std::optional<std::uint64_t> index = TakeVarint(in);
  const bool whole = TakeSavedText(in, key) && TakeSavedText(in, change.value) &&
                     TakeSavedText(in, change.previous);
  if (!index || !whole || !key) return std::nullopt;
  change.index = *index;
  change.key = *key;
  return change;
}

bool ParseSavedMeta(std::optional<std::string_view> text, std::optional<RecordMeta>& out) {
  if (!text) return true;
  RecordMeta& meta = out.emplace();
  for (std::uint64_t* field : {&meta.mod_index, &meta.create_index, &meta.version, &meta.lease}) {
    const std::optional<std::uint64_t> number = TakeVarint(*text);
    if (!number) return false;
    *field = *number;
  }
  return true;
}

std::optional<KeyChange> TakeSavedChange(std::string_view& in) {
  const std::optional<KeyChange> first = TakeSavedFields(in);
  if (!first || first->index != kSavedMetaIndex) return first;
  std::optional<KeyChange> change = TakeSavedFields(in);
  if (!change || !ParseSavedMeta(first->value, change->record) ||
      !ParseSavedMeta(first->previous, change->previous_record)) {
    return std::nullopt;
  }
  return change;
}

// Returns the index, from `after` on, after which all previous values are in memory. A watcher
// continues from the history if that has its whole range, and then needs none of them.
raft::Index LoadPreviousValues(const ChangeLog& log, raft::Index after, raft::Index through,
                               const HistoryStatus& history) {
  DeferredValue::List unread;
  std::vector<raft::Index> indexes;
  log.ForEach(after, through, [&](const KeyChange& change) {
    if (change.unread_previous == nullptr) return true;
    unread.push_back(change.unread_previous->shared_from_this());
    indexes.push_back(change.index);
    return true;
  });
  const bool in_history = history.Covers("", "") && after + 1 >= history.FloorFor(after);
  if (!in_history) DeferredValue::Load(unread);
  for (std::size_t i = 0; i < unread.size(); ++i) {
    if (!unread[i]->text()) after = indexes[i];
  }
  // The loads may have compacted the log.
  return std::clamp(log.compacted_through(), after, through);
}

}  // namespace

std::string SaveChanges(const ChangeLog& log, raft::Index through, std::size_t max_bytes,
                        const HistoryStatus& history) {
  const raft::Index tail = std::min(log.StartOfTail(through, max_bytes), through);
  const raft::Index after = LoadPreviousValues(log, tail, through, history);
  std::string out;
  AppendInt(out, after);
  AppendInt(out, through);
  AppendSavedSummary(out, log.Summarize(after));
  const bool complete = log.ForEach(after, through, [&](const KeyChange& change) {
    AppendSavedChange(out, change);
    return true;
  });
  if (!complete) return {};
  AppendInt(out, Crc32c(out));
  return out;
}

void RestoreChanges(std::string_view saved, raft::Index applied, ChangeLog& log) {
  QUORATE_INJECTED_BUG(kWatchGap) return;
  if (saved.size() < kSavedHeaderBytes + kSavedChecksumBytes) return;
  std::string_view in = saved.substr(0, saved.size() - kSavedChecksumBytes);
  if (Crc32c(in) != LoadInt<std::uint32_t>(saved, in.size())) return;
  const auto after = LoadInt<raft::Index>(in);
  const auto through = LoadInt<raft::Index>(in, sizeof(after));
  if (after > applied || through < applied) return;
  std::vector<KeyChange> changes;
  ChangeSummary earlier(after);
  for (in.remove_prefix(kSavedHeaderBytes); !in.empty();) {
    const std::optional<KeyChange> change = TakeSavedChange(in);
    if (!change) return;
    if (change->index == kSavedSummaryIndex && !ParseSavedSummaryPart(*change, earlier)) return;
    // Later entries were not flushed, and are applied again from the Raft log.
    if (change->index <= applied) changes.push_back(*change);
  }
  QUORATE_SITUATION_IF("changes-restored", !changes.empty());
  log.Restore(after, changes, std::move(earlier));
}

}  // namespace quorate::storage
