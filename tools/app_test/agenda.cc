#include "tools/app_test/agenda.h"

#include <algorithm>
#include <array>
#include <set>
#include <tuple>

namespace quorate::tools::app_test {
namespace {

// A call that depends on timing gets a second chance to appear.
constexpr int kMaxAttempts = 2;

// The first kinds add little time to a run, and find the most bugs. The last ones wait for seconds.
std::ptrdiff_t RankOf(FaultKind kind) {
  using enum FaultKind;
  constexpr std::array kOrder = {kStale, kLostReply,  kBrokenWatch,  kCompacted, kBrokenTwice,
                                 kCrash, kFailedRead, kDelayedWatch, kRevoked,   kLostRequest,
                                 kSlow,  kLate,       kPause,        kOutage};
  static_assert(kOrder.size() == testing::internal::kMildFaultKinds);
  // The most productive hard shapes go first, in case the budget is short.
  if (kind == kLateLast || kind == kDelayedWatchLong) return std::ssize(kOrder);
  if (IsHard(kind)) return static_cast<std::ptrdiff_t>(kind);
  return std::ranges::find(kOrder, kind) - kOrder.begin();
}

// A run is as slow as its slowest fault.
auto CostOf(const std::vector<Fault>& faults) {
  std::ptrdiff_t rank = 0;
  for (const Fault& fault : faults) rank = std::max(rank, RankOf(fault.kind));
  return std::tuple(rank, faults.size(), RankOf(faults.back().kind));
}

}  // namespace

std::vector<Fault> Agenda::Entry::FaultsWith(const Fault& last) const {
  std::vector<Fault> faults = target.enabling;
  faults.push_back(last);
  return faults;
}

Stage Agenda::Entry::stage() const {
  if (IsHard(target.fault.kind) && !target.enabling.empty()) return Stage::kHardInRecovery;
  if (target.priority == testing::internal::Priority::kLibrary) return Stage::kLibrary;
  if (!IsHard(target.fault.kind)) return target.is_reuse ? Stage::kReuse : Stage::kMild;
  return target.fault.kind <= FaultKind::kDelayedWatchLong ? Stage::kQuickHard : Stage::kHard;
}

void Agenda::Entry::RecordAttempt(const RunRecord& run) {
  ++attempts;
  was_injected = std::ranges::count(run.Faults(), target.fault) > 0;
}

bool Agenda::HasUnclearSite(const RunRecord& run) const {
  testing::internal::Sites copy = sites_;
  return std::ranges::any_of(copy.TakeNewTargets(run), [](const testing::internal::Target& target) {
    return target.fault.site && target.fault.site->key.find('*') != std::string::npos;
  });
}

void Agenda::Add(testing::internal::Target target) {
  if (std::ranges::count(kinds_, target.fault.kind) > 0) {
    entries_.push_back({std::move(target)});
  } else {
    omitted_.insert(target.fault.kind);
  }
}

void Agenda::AddSitesOf(const RunRecord& run) {
  for (testing::internal::Target& target : sites_.TakeNewTargets(run)) Add(std::move(target));
}

// A known site may suit a fault only during the recovery, and AddSitesOf() has then added it.
void Agenda::AddReusedSitesOf(const RunRecord& run, const RunRecord& plain) {
  for (testing::internal::Target& target : sites_.TakeRecoveryTargets(run, plain)) {
    const auto is_same = [&target](const Entry& entry) {
      return entry.target.fault == target.fault && entry.target.enabling == target.enabling;
    };
    if (std::ranges::none_of(entries_, is_same)) Add(std::move(target));
  }
}

// The sites of recovery follow all others, and second attempts are last.
std::vector<Agenda::Entry*> Agenda::Next(Stage stage, std::size_t count) {
  std::vector<Entry*> open;
  for (Entry& entry : entries_) {
    if (!entry.was_injected && entry.attempts < kMaxAttempts && entry.stage() <= stage)
      open.push_back(&entry);
  }
  const auto order = [](const Entry* entry) {
    return std::tuple(entry->attempts, entry->target.enabling.size(), entry->target.priority,
                      CostOf(entry->FaultsWith(entry->target.fault)));
  };
  std::vector<Entry*> next;
  while (next.size() < count && !open.empty()) {
    const auto best = std::ranges::min_element(open, {}, order);
    next.push_back(*best);
    open.erase(best);
  }
  return next;
}

std::optional<std::vector<Fault>> Agenda::TakeAlternative(Stage stage) {
  const auto cost = [](const Entry& entry) { return CostOf(entry.FaultsWith(entry.target.fault)); };
  // Many slow variations of the mild shapes must not keep the hard ones from their turn.
  const auto order = [&](const Entry& entry) {
    return std::tuple(entry.stage() != Stage::kQuickHard, entry.target.is_reuse, cost(entry));
  };
  Entry* best = nullptr;
  for (Entry& entry : entries_) {
    if (!entry.was_injected || entry.stage() > stage ||
        entry.alternatives_taken == entry.target.alternatives.size())
      continue;
    if (best == nullptr || order(entry) < order(*best)) best = &entry;
  }
  if (best == nullptr) return std::nullopt;
  return best->FaultsWith(best->target.alternatives[best->alternatives_taken++]);
}

Coverage Agenda::coverage() const {
  Coverage coverage;
  std::set<std::pair<std::string, std::string>> sites;
  for (const Entry& entry : entries_) {
    const Fault& fault = entry.target.fault;
    if (fault.site) sites.emplace(fault.site->operation, fault.site->key);
    if (entry.was_injected) {
      ++coverage.tried;
      if (entry.gave_up) ++coverage.gave_up;
      continue;
    }
    UntriedFault untried{.fault = fault, .is_library = entry.stage() == Stage::kLibrary};
    if (entry.target.is_reuse) untried.after = entry.target.enabling.front();
    (entry.attempts < kMaxAttempts ? coverage.not_started : coverage.not_reached)
        .push_back(untried);
  }
  // Only the calls of a restartable program are candidates for crash/before.
  const bool is_restartable = omitted_.contains(FaultKind::kCrashBefore) ||
                              std::ranges::count(kinds_, FaultKind::kCrashBefore) > 0;
  for (const FaultKind kind : omitted_) {
    if (FamilyOf(kind) == kind) {
      coverage.omitted[kind] =
          kind == FaultKind::kCrash && !is_restartable ? "--restartable" : "--faults";
    } else if (!omitted_.contains(FamilyOf(kind))) {
      coverage.omitted[kind] = "--shapes all";
    }
  }
  coverage.sites = sites.size();
  return coverage;
}

}  // namespace quorate::tools::app_test
