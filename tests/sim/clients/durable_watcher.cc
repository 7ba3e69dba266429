#include "tests/sim/clients/durable_watcher.h"

#include <algorithm>

#include "tests/sim/state/model_keys.h"
#include "tests/support/parsed_pages.h"

namespace quorate::sim {
namespace {

void SetMeta(const storage::Record& record, wire::RecordMeta& meta) {
  meta.set_mod_index(record.mod_index);
  meta.set_create_index(record.create_index);
  meta.set_version(record.version);
  meta.set_lease(record.lease);
}

wire::WatchPage::Change ExpectedEvent(const PastStates& past, raft::Index index,
                                      const std::string& key) {
  wire::WatchPage::Change event;
  event.set_index(index);
  event.set_key(key);
  const Records& before = past.RecordsAt(index - 1);
  if (const auto record = before.find(key); record != before.end()) {
    event.set_previous(record->second.value);
    SetMeta(record->second, *event.mutable_previous_record());
  }
  const Records& after = past.RecordsAt(index);
  if (const auto record = after.find(key); record != after.end()) {
    event.set_value(record->second.value);
    SetMeta(record->second, *event.mutable_record());
  } else {
    event.set_deleted(true);
  }
  return event;
}

}  // namespace

std::string EndOfPrefix(std::string_view prefix) {
  std::string end(prefix);
  if (!end.empty()) ++end.back();
  return end;
}

std::uint64_t DurableWatcher::Poll(const Node& node, const PastStates& past) {
  const raft::Index applied = node.state_machine().applied().index;
  const HistorySettings& settings = past.SettingsAt(applied);
  if (!settings.prefix || applied <= at_) return 0;
  // The changes at the floor itself are the first that a watcher can still get.
  const raft::Index oldest = settings.floor - 1;
  if (!restored_ && random_.Chance(0.02)) MoveTo(oldest);
  wire::WatchPage page;
  const storage::WatchProgress progress = Ask(node, page);
  if (progress.compacted_through != 0) {
    if (at_ >= oldest) {
      Fail("compacted-only-below-the-floor", "is compacted at " + std::to_string(settings.floor));
    }
    restored_ = false;
    MoveTo(oldest);
    return 0;
  }
  if (restored_) Fail("a-restore-raises-the-floor", "continues in a restored cluster");
  for (const wire::WatchPage::Change& change : page.changes()) Receive(change, past);
  Advance(progress.next, past);
  position_ = progress.position;
  return static_cast<std::uint64_t>(page.changes_size());
}

// Half of the requests find the node's memory empty, as it is after a snapshot install.
storage::WatchProgress DurableWatcher::Ask(const Node& node, wire::WatchPage& page) {
  const ModelView state(node.state_machine().state());
  const raft::Index applied = state.at().index;
  const storage::ChangeLog forgotten(applied, 0);
  const storage::ChangeLog& memory =
      random_.Chance(0.5) ? forgotten : node.state_machine().changes();
  const std::string last = EndOfPrefix(prefix_);
  const storage::SkippedChanges skipped{at_ + 1, static_cast<std::uint32_t>(received_.size()),
                                        first_part_.has_value(),
                                        random_.Chance(0.5) ? position_ : 0};
  const storage::WatchedRange range{prefix_, last, true, skipped, true};
  const std::size_t bytes = std::size_t{16} << random_.Below(10);
  const storage::PageLimits limits{.page_bytes = bytes,
                                   .entry_bytes = bytes,
                                   .scanned_changes = 1 + random_.Below(100),
                                   .scanned_before_search = at_ % 16};
  return storage::FillDurablePage(memory, state, range, at_, applied, page, limits).value();
}

void DurableWatcher::Receive(wire::WatchPage::Change change, const PastStates& past) {
  if (change.previous_only()) {
    first_part_ = std::move(change);
    return;
  }
  if (first_part_ && first_part_->has_previous()) change.set_previous(first_part_->previous());
  if (first_part_ && first_part_->has_previous_record()) {
    *change.mutable_previous_record() = first_part_->previous_record();
  }
  first_part_.reset();
  const std::string name = change.key() + " at " + std::to_string(change.index());
  if (change.index() <= at_ || !received_.emplace(change.index(), change.key()).second) {
    Fail("durable-watches-see-each-change-once", "receives " + name + " again");
  }
  // A node's memory may reach back to a time when history was off.
  if (!past.SettingsAt(change.index() - 1).Covers(change.key())) return;
  const wire::WatchPage::Change expected = ExpectedEvent(past, change.index(), change.key());
  if (change.SerializeAsString() != expected.SerializeAsString()) {
    Fail("events-have-both-records", "receives other records for " + name);
  }
}

void DurableWatcher::Advance(raft::Index next, const PastStates& past) {
  for (const auto& [index, key] : past.Changes(prefix_, at_, next)) {
    if (received_.erase({index, key}) == 0) {
      Fail("durable-watches-see-each-change", "advances to " + std::to_string(next) + " without " +
                                                  key + " at " + std::to_string(index));
    }
  }
  if (std::ranges::any_of(received_, [next](const auto& one) { return one.first != next + 1; })) {
    Fail("durable-watches-see-each-change-once", "receives a change that no entry made");
  }
  at_ = next;
}

void DurableWatcher::MoveTo(raft::Index index) {
  at_ = index;
  received_.clear();
  first_part_.reset();
  position_ = 0;
}

void DurableWatcher::Fail(const char* invariant, const std::string& what) const {
  Violate(invariant, "a watch of '" + prefix_ + "' after " + std::to_string(at_) + " " + what);
}

}  // namespace quorate::sim
