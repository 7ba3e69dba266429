#include "client/testing/faults/sites.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <utility>

#include "client/testing/faults/late_writes.h"

namespace quorate::testing::internal {
namespace {

constexpr std::string_view kDecimalDigits = "0123456789";
// These end a word. All other bytes belong to words, so that a binary ID is usually one.
constexpr std::string_view kSeparators{"/-_.:,;=@#|~+ \0", 15};

// Splits a key into words and single separators.
std::vector<std::string_view> PartsOf(std::string_view key) {
  std::vector<std::string_view> parts;
  while (!key.empty()) {
    parts.push_back(key.substr(0, std::max<std::size_t>(key.find_first_of(kSeparators), 1)));
    key.remove_prefix(parts.back().size());
  }
  return parts;
}

// "worker" for "worker12", and empty for a number in decimal or hexadecimal.
std::string_view StemOf(std::string_view word) {
  const bool is_number = word.find_first_of(kDecimalDigits) != std::string_view::npos &&
                         word.find_first_not_of("0123456789abcdefABCDEF") == std::string_view::npos;
  return word.substr(0, is_number ? 0 : word.find_last_not_of(kDecimalDigits) + 1);
}

// Counts as CallLog does. `call` is an element of `run.calls`.
Fault AimAt(const RunRecord& run, const CallRecord& call, Candidate candidate, const Site& site) {
  const auto number = std::count_if(run.calls.data(), &call + 1, [&](const CallRecord& one) {
    return std::ranges::count(one.candidates, candidate) > 0 && site.Covers(one.site);
  });
  return {candidate.kind, static_cast<std::uint32_t>(number), candidate.holder, site};
}

// The numbers of writes after which `late` does lasting damage: the last few that change its keys,
// from the last one back, and then all writes of the run.
std::vector<std::uint32_t> LastingArrivals(const RunRecord& run, const CallRecord& late) {
  constexpr std::size_t kMaxOverwrites = 4;
  std::vector<std::uint32_t> arrivals;
  std::uint32_t writes = 0;
  for (const CallRecord* call = &late + 1; call != run.calls.data() + run.calls.size(); ++call) {
    if (!call->IsOwnWrite()) continue;
    ++writes;
    if (call->facts().written.Meets(late.facts().written)) arrivals.push_back(writes);
  }
  std::ranges::reverse(arrivals);
  arrivals.resize(std::min(arrivals.size(), kMaxOverwrites));
  if (std::ranges::count(arrivals, writes) == 0) arrivals.push_back(writes);
  return arrivals;
}

// The first variant is the most promising one.
std::vector<std::uint32_t> VariantsOf(const RunRecord& run, const CallRecord& call,
                                      Candidate candidate) {
  constexpr std::uint32_t kLatestArrival = 2;
  switch (candidate.kind) {
    case FaultKind::kStale:
      return {0, Fault::kPreviousVersion};
    case FaultKind::kLate:
      return {0, kLatestArrival};
    case FaultKind::kLostRequestError:
      return {0, 1};
    case FaultKind::kLateLast:
      return LastingArrivals(run, call);
    case FaultKind::kLateBetween: {
      std::vector<std::uint32_t> gaps(kLateGaps);
      std::iota(gaps.begin(), gaps.end(), 0U);
      return gaps;
    }
    default:
      return {candidate.holder};
  }
}

// How many calls of a site get a fault, from the first and from the last. Shapes that add no wait
// reach more of them. A late write needs a later one, so it also gets the last call but one.
std::pair<std::size_t, std::size_t> ReachOf(FaultKind kind) {
  using enum FaultKind;
  if (kind == kLostReply || kind == kFailedReadCut || kind == kBrokenWatchCut) return {16, 1};
  if (kind == kLateLast) return {4, 2};
  return {CostsSeconds(kind) && kind != kDelayedWatchLong ? 2 : 4, 1};
}

// A holder's write may lack a fence, a write without deduplication may be repeated, and one
// without a condition may race with another client.
Priority PriorityOf(const RunRecord& run, const CallRecord& call, Candidate candidate) {
  using enum FaultKind;
  constexpr std::chrono::seconds kQuickLease{10};
  const FaultKind kind = candidate.kind;
  // A read or watch of a lock's key looks like the library's, but may be that of an observer.
  if (kind == kStale || kind == kBrokenWatch) return Priority::kSuggested;
  if (call.text.is_library && FamilyOf(kind) != kPause && kind != kRevoked)
    return Priority::kLibrary;
  if (!call.IsOwnWrite()) return Priority::kUsual;
  if (kind == kPause && candidate.holder == 0 && !call.claims_keys)
    return run.longest_lease <= kQuickLease ? Priority::kFirst : Priority::kSuggested;
  const RequestFacts& facts = call.facts();
  const bool is_suggested = (kind == kLostReply && !facts.is_deduplicated) ||
                            (kind == kSlow && !facts.written.IsEmpty() && facts.compared.IsEmpty());
  return is_suggested ? Priority::kSuggested : Priority::kUsual;
}

// Several places in a program may use one key, so the next few calls and the last one are offered.
Target TargetOf(const RunRecord& run, const std::vector<const CallRecord*>& calls,
                Candidate candidate, const Site& site) {
  const auto aim = [&](const CallRecord& call) {
    Fault fault = AimAt(run, call, candidate, site);
    fault.variant = VariantsOf(run, call, candidate).front();
    return fault;
  };
  const auto [first_calls, last_calls] = ReachOf(candidate.kind);
  Target target{.fault = aim(*calls.front()),
                .priority = PriorityOf(run, *calls.front(), candidate)};
  for (std::size_t at = 1; at < calls.size(); ++at) {
    if (at < first_calls || at + last_calls >= calls.size())
      target.alternatives.push_back(aim(*calls[at]));
  }
  for (const std::uint32_t variant : VariantsOf(run, *calls.front(), candidate)) {
    if (variant != target.fault.variant)
      target.alternatives.emplace_back(target.fault).variant = variant;
  }
  return target;
}

// A program recovers alike from all faults with the same cause. Returns null for the other faults.
const char* CauseOfRecovery(FaultKind kind) {
  using enum FaultKind;
  if (kind == kLostReply || kind == kLate || kind == kOutage) return " after a lost reply";
  if (kind == kLostRequest) return " after a lost request";
  if (kind == kBrokenWatch || kind == kBrokenTwice) return " after a broken watch";
  if (kind == kCompacted) return " after a compaction";
  return kind == kPause || kind == kRevoked ? " after an expiry" : nullptr;
}

// The number of keep-alives, and of the pages of a native watch, depends only on timing.
bool IsDeliberate(const CallRecord& call) {
  return !call.candidates.empty() && (!call.is_minor || call.text.is_notable);
}

}  // namespace

bool NeedsRecovery(FaultKind kind) {
  return CauseOfRecovery(kind) != nullptr;
}

std::string Describe(const Fault& fault) {
  std::string text(TextOf(fault.kind).name);
  if (!fault.site) return text;
  text += " on " + Printable(fault.site->operation);
  if (!fault.site->key.empty()) text += " " + Printable(fault.site->key, 80);
  const std::uint32_t holder = Candidate::Of(fault).holder;
  return holder == 0 ? text : text + " (variant " + std::to_string(holder) + ")";
}

void Sites::Learn(const RunRecord& run) {
  std::set<std::string_view> stems;
  for (const CallRecord& call : run.calls) {
    for (const std::string_view part : PartsOf(call.site.key)) stems.insert(StemOf(part));
  }
  for (const Holding& holding : run.holdings) {
    for (const std::string_view part : PartsOf(holding.key)) stems.insert(StemOf(part));
  }
  for (const std::string_view stem : stems) ++runs_by_word_[std::string(stem)];
}

std::string Sites::PatternOfWord(std::string_view word) const {
  if (kSeparators.find(word.front()) != std::string_view::npos) return std::string(word);
  const std::string stem(StemOf(word));
  const auto runs = runs_by_word_.find(stem);
  if (runs == runs_by_word_.end() || runs->second < 2) return "*";
  return stem.size() == word.size() ? stem : stem + '*';
}

// Neighbouring random words, such as the groups of a UUID, share one asterisk.
std::string Sites::PatternOf(std::string_view key) const {
  std::string pattern;
  for (const std::string_view part : PartsOf(key)) {
    const std::string next = PatternOfWord(part);
    const std::size_t last = pattern.find_last_not_of(kSeparators.substr(1));
    if (next == "*" && last != std::string::npos && pattern[last] == '*') pattern.resize(last);
    pattern += next;
  }
  return pattern;
}

std::string Sites::NameOf(const Site& site) const {
  return site.key.empty() ? site.operation : site.operation + ' ' + PatternOf(site.key);
}

std::vector<Target> Sites::TakeNewTargets(const RunRecord& run) {
  std::vector<TargetName> names;
  std::map<TargetName, std::vector<const CallRecord*>> calls;
  for (const CallRecord& call : run.calls) {
    const std::string pattern = PatternOf(call.site.key);
    for (const Candidate& candidate : call.candidates) {
      const TargetName name{candidate.kind, candidate.holder, call.site.operation, pattern};
      if (taken_.insert(name).second) names.push_back(name);
      calls[name].push_back(&call);
    }
  }
  const std::vector<Fault> enabling = AimedFaults(run);
  std::vector<Target> targets;
  for (const TargetName& name : names) {
    const auto& [kind, holder, operation, pattern] = name;
    targets.push_back(TargetOf(run, calls[name], {kind, holder}, {operation, pattern}));
    targets.back().enabling = enabling;
  }
  return targets;
}

// If a site has more calls than usual, the first ones after the fault are taken for the recovery.
// So is a read that directly follows the failed write of its key.
std::vector<const CallRecord*> Sites::RecoveryCalls(const RunRecord& run, const CallRecord& failed,
                                                    const RunRecord& plain) const {
  // These two keep the search linear in the number of sites.
  constexpr std::size_t kMaxSites = 8;
  constexpr int kMaxCallsOfSite = 2;
  std::map<std::string, int> extra;
  for (const CallRecord& call : plain.calls) {
    if (IsDeliberate(call)) --extra[NameOf(call.site)];
  }
  for (const CallRecord& call : run.calls) {
    const auto site = IsDeliberate(call) ? extra.find(NameOf(call.site)) : extra.end();
    if (site != extra.end()) ++site->second;
  }
  std::vector<const CallRecord*> calls;
  std::map<std::string, int> taken;
  for (const CallRecord* call = &failed + 1;
       call != run.calls.data() + run.calls.size() && taken.size() < kMaxSites; ++call) {
    if (!IsDeliberate(*call)) continue;
    const std::string name = NameOf(call->site);
    const bool checks_write = call == &failed + 1 && call->HasRead(failed.facts().written);
    const int wanted = checks_write ? 1 : std::min(extra[name], kMaxCallsOfSite);
    if (wanted > 0 && taken[name]++ < wanted) calls.push_back(call);
  }
  return calls;
}

// The mild shapes follow each failed site or lost lease. The hard ones cost seconds, so they follow
// each cause only once, and leave out the failed write's retry, which its hard outages already
// fail.
std::vector<Target> Sites::TakeRecoveryTargets(const RunRecord& run, const RunRecord& plain) {
  const std::vector<Fault> enabling = AimedFaults(run);
  if (enabling.size() != 1 || !NeedsRecovery(enabling.front().kind)) return {};
  const CallRecord& failed =
      *std::ranges::find_if(run.calls, [](const CallRecord& one) { return one.fault.has_value(); });
  const std::string cause = CauseOfRecovery(enabling.front().kind);
  const std::string origin =
      cause + (failed.ended_key.empty() ? NameOf(failed.site) : PatternOf(failed.ended_key));
  std::vector<TargetName> names;
  std::map<TargetName, std::vector<const CallRecord*>> calls;
  for (const CallRecord* call : RecoveryCalls(run, failed, plain)) {
    for (const Candidate& candidate : call->candidates) {
      if (IsHard(candidate.kind) && failed.is_lost && call->Repeats(failed)) continue;
      const TargetName name{candidate.kind, candidate.holder,
                            call->site.operation + (IsHard(candidate.kind) ? cause : origin),
                            PatternOf(call->site.key)};
      if (taken_.insert(name).second) names.push_back(name);
      calls[name].push_back(call);
    }
  }
  std::vector<Target> targets;
  for (const TargetName& name : names) {
    const auto& [kind, holder, operation, pattern] = name;
    const Site site{calls[name].front()->site.operation, pattern};
    targets.push_back(TargetOf(run, calls[name], {kind, holder}, site));
    targets.back().enabling = enabling;
    targets.back().is_reuse = true;
  }
  return targets;
}

std::vector<Fault> Sites::AimedFaults(const RunRecord& run) const {
  std::vector<Fault> faults;
  for (const CallRecord& call : run.calls) {
    if (!call.fault) continue;
    Fault& fault = faults.emplace_back(*call.fault);
    const auto candidate = std::ranges::find(call.candidates, Candidate{fault.kind, call.holder});
    if (fault.site || candidate == call.candidates.end()) continue;
    fault.site = {call.site.operation, PatternOf(call.site.key)};
    fault.call = AimAt(run, call, *candidate, *fault.site).call;
    if (Candidate::Of(fault) != *candidate) fault.variant = candidate->holder;
  }
  return faults;
}

}  // namespace quorate::testing::internal
