#include "src/server/metrics/conflict_tracker.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

namespace quorate::server {
namespace {

// After a longer pause, a request ID probably names another operation.
constexpr raft::Duration kMaxTimeBetweenLosses = std::chrono::seconds(2);
// Writers that keep expecting one old revision, such as former holders of a lock, do not compete.
constexpr std::uint64_t kMinContendedChanges = 4;

}  // namespace

void ConflictTracker::Add(const storage::FailedComparison& failed, std::string_view request_id,
                          raft::Time now) {
  if (failed.expected == 0) return;
  ++total_;
  Subject& subject = SubjectOf(failed.subject);
  ++subject.weight;
  ++subject.conflicts;
  subject.Vote(failed.key);
  if (failed.expected > subject.newest_expected) {
    subject.newest_expected = failed.expected;
    ++subject.changes;
  }
  if (!request_id.empty()) AddRetry(subject, request_id, now);
}

ConflictTracker::Subject& ConflictTracker::SubjectOf(std::size_t hash) {
  const auto known = std::ranges::find(subjects_, hash, &Subject::hash);
  if (known != subjects_.end()) return *known;
  Subject& lightest = *std::ranges::min_element(subjects_, {}, &Subject::weight);
  lightest = {.hash = hash, .weight = lightest.weight};
  return lightest;
}

// All attempts of a Transact() or an Update() have the same request ID.
void ConflictTracker::AddRetry(Subject& subject, std::string_view request_id, raft::Time now) {
  const std::size_t request = std::hash<std::string_view>()(request_id);
  const Loss previous = std::exchange(losses_[request % kLosses], {request, now});
  if (previous.request != request || now - previous.at > kMaxTimeBetweenLosses) return;
  subject.retrying += now - previous.at;
  subject.retrying_from = std::min(subject.retrying_from, previous.at);
  subject.retrying_until = now;
}

// Boyer and Moore's majority vote. The conflicts of a range can name any of its keys.
void ConflictTracker::Subject::Vote(const std::string& conflicting) {
  if (key_lead == 0) key = conflicting;
  key == conflicting ? ++key_lead : --key_lead;
}

// Writers without a backoff each lose at most once for each change. Those with a backoff miss most
// changes, but the mean number of operations that are between two losses shows them.
std::uint64_t ConflictTracker::Subject::Writers() const {
  const std::uint64_t per_change = changes >= kMinContendedChanges ? conflicts / changes : 0;
  if (retrying.count() <= 0) return per_change;
  const auto mean = static_cast<std::uint64_t>(retrying / (retrying_until - retrying_from));
  return std::max(per_change, mean);
}

ConflictTracker::Busiest ConflictTracker::FindBusiest() const {
  const auto rank = [](const Subject& one) { return std::pair(one.Writers(), one.conflicts); };
  const Subject& busiest = *std::ranges::max_element(subjects_, {}, rank);
  return {.key = busiest.key, .conflicts = busiest.conflicts, .writers = busiest.Writers()};
}

void ConflictTracker::StartInterval() {
  subjects_.fill({});
  total_ = 0;
}

}  // namespace quorate::server
