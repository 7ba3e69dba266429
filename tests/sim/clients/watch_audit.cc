#include "tests/sim/clients/watch_audit.h"

#include <algorithm>
#include <utility>

#include "raft/configuration.h"
#include "storage/state/watch/watch_page.h"
#include "tests/support/parsed_pages.h"

namespace quorate::sim {
namespace {

std::string Describe(raft::NodeId node, const std::string& prefix, raft::Index from,
                     raft::Index index) {
  return "node " + std::to_string(node) + ", asked for '" + prefix + "' behind " +
         std::to_string(from) + ", at entry " + std::to_string(index) + ": ";
}

}  // namespace

WatchAudit::WatchAudit(const Environment& environment, Random random)
    : env_(environment), random_(random) {
  for (const char* prefix : {"", "k", "k1", "S"}) watchers_.push_back({prefix, 0});
}

void WatchAudit::OnApply(const raft::Entry& entry, const ModelState& state) {
  if (changes_.empty() && start_ == 0)
    start_ = entry.index - 1;                               // the first entry of a new cluster
  if (entry.index != start_ + changes_.size() + 1) return;  // another node was first
  Changes& changes = changes_.emplace_back();
  auto before = last_.begin();
  for (const auto& [key, record] : state.data) {
    for (; before != last_.end() && before->first < key; ++before) changes[before->first];
    const bool known = before != last_.end() && before->first == key;
    if (!known || before->second.mod_index != record.mod_index) changes[key] = record.value;
    if (known) ++before;
  }
  for (; before != last_.end(); ++before) changes[before->first];
  if (!changes.empty()) last_ = state.data;
}

void WatchAudit::BeginHistory(const ModelState& backup) {
  last_ = backup.data;
  changes_.clear();
  start_ = backup.at.index;
  for (Watcher& watcher : watchers_) watcher.at = start_;
}

WatchAudit::Changes WatchAudit::Expected(const std::string& prefix, raft::Index index) const {
  Changes expected = changes_[index - start_ - 1];
  std::erase_if(expected, [&](const auto& one) { return !one.first.starts_with(prefix); });
  return expected;
}

void WatchAudit::Poll(const std::vector<std::unique_ptr<Node>>& nodes) {
  for (Watcher& watcher : watchers_) {
    const Node& node = *nodes[1 + random_.Below(nodes.size() - 1)];
    if (!random_.Chance(0.3) || !node.up() || node.wiped()) continue;
    // The server waits until it has applied what the watcher saw on another node.
    const raft::Index applied = node.state_machine().applied().index;
    if (applied >= watcher.at && applied <= start_ + changes_.size()) PollWatcher(watcher, node);
  }
}

void WatchAudit::PollWatcher(Watcher& watcher, const Node& node) {
  const ModelStateMachine& state = node.state_machine();
  const raft::Index applied = state.applied().index;
  wire::WatchPage page;
  const std::string last = watcher.first.empty() ? "" : watcher.first + '\x7f';
  // Simulated entries are small, so no page is partial.
  const storage::WatchedRange range{watcher.first, last, false, storage::SkippedChanges()};
  const storage::WatchProgress told =
      storage::FillPage(state.changes(), range, watcher.at, applied, page);
  if (told.compacted_through != 0) {
    ++compacted_;
    watcher.at = applied;  // the watcher reads the range again
    return;
  }
  auto change = page.changes().begin();
  for (raft::Index index = watcher.at + 1; index <= told.next; ++index) {
    Changes seen;
    for (; change != page.changes().end() && change->index() <= index; ++change) {
      const auto value = change->deleted() ? std::nullopt : std::optional(change->value());
      const bool first = seen.emplace(change->key(), value).second;
      if (change->index() != index || !first) {
        Violate("watchers-see-each-change-once",
                Describe(node.id(), watcher.first, watcher.at, index) + "it tells of entry " +
                    std::to_string(change->index()) + " again");
      }
    }
    const Changes expected = Expected(watcher.first, index);
    seen_ += seen.size();
    // A key that one entry both creates and deletes is reported, but appears in no state.
    std::erase_if(seen,
                  [&](const auto& one) { return !one.second && !expected.contains(one.first); });
    if (seen != expected) {
      Violate("watchers-see-each-change", Describe(node.id(), watcher.first, watcher.at, index) +
                                              "it tells of " + std::to_string(seen.size()) +
                                              " changes, and there were " +
                                              std::to_string(expected.size()));
    }
  }
  watcher.at = told.next;
}

}  // namespace quorate::sim
