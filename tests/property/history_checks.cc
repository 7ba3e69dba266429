#include "tests/property/history_checks.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "storage/state/commands/leases/lease_page.h"
#include "storage/state/history/read_history.h"
#include "storage/state/watch/watch_page.h"
#include "tests/support/parsed_pages.h"

namespace quorate::property {
namespace {

using Lines = std::vector<std::string>;

// Keys and values may be long, so comparisons use their beginning and a hash.
std::string Abridged(std::string_view text) {
  if (text.size() <= 8) return std::string(text);
  return std::string(text.substr(0, 8)) + "#" + std::to_string(std::hash<std::string_view>()(text));
}

// TTLs are not versioned, so the deadline is left out.
std::string Line(std::string_view key, const std::optional<storage::RecordHead>& head,
                 std::string_view value) {
  std::string line = Abridged(key);
  if (!head) return line + " absent";
  for (const std::uint64_t number :
       {head->mod_index, head->create_index, head->version, head->lease}) {
    line += " " + std::to_string(number);
  }
  return line + " " + Abridged(value);
}

std::string Line(const std::string& key, const Keys& keys) {
  const auto record = keys.find(key);
  return record == keys.end() ? Line(key, std::nullopt, "")
                              : Line(key, record->second.head, *record->second.value);
}

std::string Line(const std::string& key, bool present, const wire::RecordMeta& meta,
                 const std::string& value) {
  const storage::RecordHead head{.mod_index = meta.mod_index(),
                                 .create_index = meta.create_index(),
                                 .version = meta.version(),
                                 .lease = meta.lease()};
  return Line(key, present ? std::optional(head) : std::nullopt, value);
}

Lines InOrder(storage::KeyOrder order, Lines ascending) {
  if (order.descending) std::ranges::reverse(ascending);
  return ascending;
}

// Thrown when a read fails. A view may expire during flushes, and is then not checked.
struct ReadFailed {};

template <typename T>
T Must(storage::Result<T> result) {
  if (!result) {
    EXPECT_EQ(result.error().code, storage::ErrorCode::kExpired) << result.error().message;
    throw ReadFailed();
  }
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

// The reads of one range in one view.
class PastReader {
 public:
  PastReader(const storage::StateView& view, const Timeline& timeline, wire::KeyRange range)
      : view_(view),
        steps_(timeline.steps),
        range_(std::move(range)),
        at_(view.at().index),
        floor_(steps_[at_].history.floor) {}

  void CheckDescendingScan() const {
    Lines scanned;
    const auto add = [&](std::string_view key, const auto& head, std::string_view value) {
      scanned.push_back(Line(key, head, value));
      return true;
    };
    Must(view_.Visit(range_.first(), range_.last(), {.order = storage::kDescending}, add));
    EXPECT_EQ(scanned, InOrder(storage::kDescending, RecordsAt(at_)))
        << "descending at index " << at_;
  }

  void CheckAsOf(raft::Index index) const {
    std::set<std::string> changed;
    for (const auto& [at, key] : Changes(index, at_)) changed.insert(key);
    std::set<std::string> keys = changed;
    for (const auto& [key, record] : steps_[index].keys) {
      if (InRange(range_, key)) keys.insert(key);
    }
    const auto suffix = [](bool was_changed) { return was_changed ? " changed" : ""; };
    Lines expected;
    Lines got;
    for (const std::string& key : keys) {
      expected.push_back(Line(key, steps_[index].keys) + suffix(changed.contains(key)));
      const auto [record, later] = Must(storage::GetAsOf(view_, key, index));
      got.push_back(Line(key, record, record ? record->value : "") + suffix(later));
    }
    EXPECT_EQ(got, expected) << "gets as of " << index << " at index " << at_;
    for (const storage::KeyOrder order : {storage::kAscending, storage::kDescending}) {
      Lines scanned;
      const auto add = [&](const storage::PastKey& past) {
        if (past.head || past.changed) {
          scanned.push_back(Line(past.key, past.head, past.value) + suffix(past.changed));
        }
        return true;
      };
      Must(storage::ForEachAsOf(view_, range_.first(), range_.last(), index, add,
                                /*with_values=*/true, nullptr, order));
      EXPECT_EQ(scanned, InOrder(order, expected)) << "scan as of " << index << " at index " << at_;
    }
  }

  void CheckBothScans(raft::Index index, storage::KeyOrder order,
                      storage::DeletedKeys& deleted) const {
    const Lines expected = InOrder(order, RecordsAt(index));
    const auto scan = [&](const storage::NextDeletedKey& next_deleted) {
      Lines lines;
      const auto add = [&](const storage::PastKey& past) {
        if (past.head) lines.push_back(Line(past.key, past.head, past.value));
        return true;
      };
      Must(storage::ForEachAsOf(view_, range_.first(), range_.last(), index, add,
                                /*with_values=*/true, next_deleted, order));
      return lines;
    };
    EXPECT_EQ(scan(nullptr), expected) << "scan as of " << index << " at index " << at_;
    EXPECT_EQ(scan([&](std::string_view first) { return deleted.FirstFrom(first); }), expected)
        << "scan with the change log as of " << index << " at index " << at_;
  }

  void CheckVersions(const std::string& key, raft::Index after) const {
    Lines expected;
    const auto add = [&](raft::Index index, const Keys& keys) {
      if (index > after) expected.push_back(std::to_string(index) + " " + Line(key, keys));
    };
    const Keys& oldest = steps_[floor_].keys;
    if (oldest.contains(key) && oldest.at(key).head.mod_index < floor_) {
      add(oldest.at(key).head.mod_index, oldest);
    }
    for (const auto& [index, changed] : Changes(floor_ - 1, at_)) {
      if (changed == key) add(index, steps_[index].keys);
    }
    Lines listed;
    Must(storage::ForEachVersion(view_, key, floor_, after, [&](const storage::KeyVersion& one) {
      listed.push_back(std::to_string(one.index) + " " + Line(key, one.head, one.value));
      return true;
    }));
    EXPECT_EQ(listed, expected) << "versions after " << after << " at index " << at_;
  }

  // The model does not order the events of one entry, but the memory and the rows must agree.
  void CheckWatch(const storage::ChangeLog& memory, raft::Index after, std::size_t limit) const {
    const raft::Index through = std::min(at_, after + 30);
    const storage::ChangeLog forgotten(at_, 0);
    const storage::PageLimits limits{.page_bytes = limit,
                                     .entry_bytes = limit,
                                     .scanned_changes = limit,
                                     .scanned_before_search = after % 4};
    Lines events = Watch(forgotten, after, through, limits);
    EXPECT_EQ(events, Watch(memory, after, through, limits)) << "the rows differ from the memory";
    Lines expected;
    for (const auto& [index, key] : Changes(after, through)) {
      expected.push_back(std::to_string(index) + " " + Line(key, steps_[index - 1].keys) + " to " +
                         Line(key, steps_[index].keys));
    }
    std::ranges::sort(events);
    std::ranges::sort(expected);
    EXPECT_EQ(events, expected) << "events after " << after << " at index " << at_;
  }

 private:
  Lines RecordsAt(raft::Index index) const {
    Lines lines;
    for (const auto& [key, record] : steps_[index].keys) {
      if (InRange(range_, key)) lines.push_back(Line(key, steps_[index].keys));
    }
    return lines;
  }

  std::vector<std::pair<raft::Index, std::string>> Changes(raft::Index after,
                                                           raft::Index through) const {
    std::vector<std::pair<raft::Index, std::string>> changes;
    for (raft::Index index = after + 1; index <= through; ++index) {
      for (const std::string& key : ChangedKeys(steps_[index - 1].keys, steps_[index].keys)) {
        if (InRange(range_, key)) changes.emplace_back(index, key);
      }
    }
    return changes;
  }

  // Follows the pages as a client does.
  Lines Watch(const storage::ChangeLog& memory, raft::Index after, raft::Index through,
              const storage::PageLimits& limits) const {
    Lines events;
    storage::SkippedChanges received{after + 1};
    std::string previous;
    while (after < through) {
      wire::WatchPage page;
      const storage::WatchedRange range{range_.first(), range_.last(), true, received, true};
      const storage::WatchProgress progress =
          Must(storage::FillDurablePage(memory, view_, range, after, through, page, limits));
      if (progress.next > after) received = {progress.next + 1};
      const storage::SkippedChanges before = received;
      for (const wire::WatchPage::Change& one : page.changes()) {
        if (previous.empty()) {
          previous = Line(one.key(), one.has_previous(), one.previous_record(), one.previous());
        }
        if (one.previous_only()) break;
        events.push_back(std::to_string(one.index()) + " " + std::exchange(previous, "") + " to " +
                         Line(one.key(), !one.deleted(), one.record(), one.value()));
        if (one.index() == received.entry) ++received.count;
      }
      received.has_previous = !previous.empty();
      received.position = progress.position;
      if (progress.compacted_through != 0 || (progress.next <= after && received == before)) {
        ADD_FAILURE() << "a watch after " << after << " does not advance; the floor is " << floor_;
        break;
      }
      after = progress.next;
    }
    return events;
  }

  const storage::StateView& view_;
  const std::vector<Timeline::Step>& steps_;
  const wire::KeyRange range_;
  const raft::Index at_;
  const raft::Index floor_;
};

auto Settings(const storage::HistoryStatus& status) {
  return std::tuple(status.enabled, status.prefix, status.floor, status.retention_us,
                    status.max_bytes);
}

wire::LeasePage ExpectedLeases(const StateModel& model, const std::string& user,
                               const wire::LeaseRequest& request) {
  wire::LeasePage page;
  for (const auto& [id, lease] : model.leases().all()) {
    if (request.id() != 0 && request.id() != id) continue;
    const bool may_use = model.leases().CheckUse(id, {user, model.access(), model.keys()}) ==
                         storage::Outcome::kDone;
    if (!may_use && (request.id() == 0 || !model.access().MayReadSomething(user))) continue;
    wire::LeasePage::Lease& listed = *page.add_leases();
    listed.set_id(id);
    listed.set_ttl_us(lease.ttl_us);
    if (may_use) listed.set_owner(lease.owner);
    if (lease.deadline_us > model.clock_us()) {
      listed.set_remaining_us(std::min(lease.deadline_us - model.clock_us(), lease.ttl_us));
    }
  }
  if (!request.with_keys() || page.leases().empty()) return page;
  for (const auto& [key, record] : model.keys()) {
    wire::KeyRange range;
    range.set_first(key);
    const bool readable = model.access().May(user, /*write=*/false, range);
    if (record.head.lease == request.id() && readable && !key.empty()) page.add_keys(key);
  }
  return page;
}

// Joins all pages.
wire::LeasePage ReadLeases(const storage::StateMachine& state, const std::string& user,
                           wire::LeaseRequest request) {
  const auto access = state.access();
  wire::LeasePage all;
  while (true) {
    wire::LeasePage page;
    const auto outcome =
        storage::ReadLeasePage(*state.View(),
                               {request, access.get(), user, state.sessions().clock_us,
                                storage::Features(state.configuration())},
                               page);
    if (!outcome && outcome.error().code == storage::ErrorCode::kExpired) continue;
    EXPECT_TRUE(outcome);
    if (request.after_key().empty()) all.mutable_leases()->MergeFrom(page.leases());
    all.mutable_keys()->MergeFrom(page.keys());
    if (page.next_id() == 0 && page.next_key().empty()) return all;
    request.set_after_id(page.next_id());
    request.set_after_key(page.next_key());
  }
}

}  // namespace

void CheckPast(const storage::StateMachine& state, const Timeline& timeline,
               std::mt19937_64& random) {
  const auto view = state.View();
  const raft::Index at = view->at().index;
  const storage::HistoryStatus& history = timeline.steps[at].history;
  try {
    EXPECT_EQ(Settings(Must(storage::ReadHistoryStatus(*view))), Settings(history)) << at;
    for (const std::string& prefix : {std::string(), "k" + std::to_string(at % 10)}) {
      PastReader(*view, timeline, PrefixRange(prefix)).CheckDescendingScan();
    }
    if (!history.enabled || history.floor > at) return;
    const bool narrow = std::string_view("k1").starts_with(history.prefix) && random() % 2 == 0;
    const wire::KeyRange range = PrefixRange(narrow ? "k1" : history.prefix);
    const PastReader reader(*view, timeline, range);
    const raft::Index index =
        history.floor + (random() % 4 == 0 ? 0 : random() % (at - history.floor + 1));
    reader.CheckAsOf(index);
    reader.CheckWatch(state.changes(), index - 1, std::size_t{1} << random() % 22);
    const std::string key = "k1" + std::to_string(random() % 10);
    if (InRange(range, key)) reader.CheckVersions(key, random() % 2 == 0 ? 0 : index);
  } catch (const ReadFailed&) {
    return;
  }
}

bool CheckRecentScan(const storage::StateView& view, const storage::ChangeLog& log,
                     const Timeline& timeline, storage::DeletionIndex& deletions,
                     std::mt19937_64& random) {
  const raft::Index at = view.at().index;
  const storage::HistoryStatus& history = timeline.steps[at].history;
  if (!history.enabled || history.floor > at) return false;
  const raft::Index farthest = std::min(at - history.floor, raft::Index{1} << random() % 10);
  const raft::Index index = at - random() % (farthest + 1);
  wire::KeyRange range = PrefixRange(history.prefix);
  const auto bound = [&] { return "k" + std::to_string(random() % 48); };
  if (const std::string first = bound(); random() % 2 == 0 && InRange(range, first)) {
    range.set_first(first);
  }
  if (const std::string last = bound(); random() % 2 == 0 && InRange(range, last)) {
    range.set_last(last);
  }
  try {
    for (const storage::KeyOrder order : {storage::kAscending, storage::kDescending}) {
      auto deleted = deletions.Find(log, {range.first(), range.last(), index, at}, order);
      if (!deleted) return false;
      PastReader(view, timeline, range).CheckBothScans(index, order, *deleted);
    }
    return true;
  } catch (const ReadFailed&) {
    return false;
  }
}

void CheckHistoryAndLeases(storage::StateMachine& state, const StateModel& model) {
  const storage::HistoryStatus real = state.history();
  const storage::HistoryStatus& expected = model.history().status();
  EXPECT_EQ(Settings(real), Settings(expected));
  EXPECT_EQ(std::tuple(real.changes, real.bytes, real.removed_below),
            std::tuple(expected.changes, expected.bytes, expected.removed_below));
  const auto& leases = model.leases().all();
  EXPECT_EQ(state.sessions().leases, leases.size());
  const auto is_due = [&](const auto& one) { return one.second.deadline_us <= model.clock_us(); };
  EXPECT_EQ(state.DueAt(model.clock_us(), 0).leases, std::ranges::any_of(leases, is_due));
  std::vector<wire::LeaseRequest> requests(1);
  for (const auto& [id, lease] : leases) {
    requests.emplace_back().set_id(id);
    requests.back().set_with_keys(true);
  }
  for (const wire::LeaseRequest& request : requests) {
    for (const std::string user : {"*", "alice", "bob"}) {
      EXPECT_EQ(ReadLeases(state, user, request).SerializeAsString(),
                ExpectedLeases(model, user, request).SerializeAsString())
          << "lease " << request.id() << " as " << user << " sees it";
    }
  }
}

}  // namespace quorate::property
