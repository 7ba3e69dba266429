#include "client/testing/faults/fault.h"

#include <algorithm>
#include <random>
#include <utility>

namespace quorate::testing::internal {
namespace {

constexpr std::array<FaultText, kFaultKinds> kFaultTexts = {{
    {"stale",
     "A read that is not strong may come from a node that lags behind other clients' writes."},
    {"lost-reply", "A connection may break after its write was executed."},
    {"pause",
     "A process may be paused until its lock or lease has ended, and then still sends its call."},
    {"late",
     "A write with an unknown outcome may be executed later, after reads that did not show it."},
    {"lost-request", "A connection may break before its write arrives."},
    {"delayed-watch", "A watch may deliver a change some time after reads show it."},
    {"broken-watch", "A watch's connection may break at any time."},
    {"slow", "Any call may be slow, while other calls go ahead."},
    {"failed-read", "A read or the start of a watch may fail."},
    {"outage", "The cluster may become unreachable between executing a write and replying."},
    {"broken-twice", "A resumed watch may break again before it delivers the missed changes."},
    {"compacted", "The history may be compacted while a watch is disconnected."},
    {"crash", "A process may be killed after any write, and started again."},
    {"revoked", "An administrator may end a lease, a session or a key before it expires."},
    {"stale/back",
     "A weak read may return an older state than an earlier read at another node did."},
    {"stale/long", "A node may lag for seconds, so a repeated weak read may miss the same write."},
    {"stale/unmet", "With on-unmet=serve, a node answers even if it cannot meet the level."},
    {"failed-read/error", "A node may answer any read with an error."},
    {"lost-reply/error", "A write that ends with a timeout error may have been executed."},
    {"lost-request/error", "A node may answer a write with an error, and not execute it."},
    {"failed-read/cut", "A connection may break at any page or line of a read."},
    {"broken-watch/cut", "An event stream may break between the changes of one transaction."},
    {"crash/before", "A process may be killed before any write, and started again."},
    {"worker-crash", "One process may be killed after any write, while the others continue."},
    {"worker-crash/before",
     "One process may be killed before any write, while the others continue."},
    {"compacted-read", "An administrator may compact the history, even while a program reads it."},
    {"late/last",
     "A write with an unknown outcome may be executed after any number of later writes."},
    {"late/between",
     "A write with an unknown outcome may be executed between any two later calls."},
    {"delayed-watch/long", "A watch may lag for seconds, while other calls succeed."},
    {"compacted/long", "A watch may miss seconds of changes, which may then be compacted."},
    {"late-expiry", "A key, a lease or a session never expires early, but may expire late."},
    {"slow/reply", "A reply may be outdated when it arrives."},
    {"outage/before", "The cluster may be unreachable for seconds, so that all retries fail."},
    {"slow/long-reply",
     "A reply may take seconds, and a call that times out may have been executed."},
    {"slow/long", "A call may take seconds, and may be executed after it has timed out."},
    {"outage/no-leader",
     "The rejection of a retry does not show whether an earlier attempt was executed."},
    {"pause/long",
     "A process may be paused until its successor has finished, and then still sends its call."},
}};

// The engine's sequence is the same everywhere, which is not true of the standard distributions.
std::mt19937_64 Chance(std::uint64_t seed, std::uint32_t call, std::uint32_t purpose) {
  std::seed_seq words{static_cast<std::uint32_t>(seed), static_cast<std::uint32_t>(seed >> 32),
                      call, purpose};
  return std::mt19937_64(words);
}

// A high rate of broken connections would keep most programs from getting anywhere.
std::uint64_t HighestPercent(FaultKind kind) {
  const bool takes_seconds =
      kind == FaultKind::kPause || static_cast<std::size_t>(kind) >= kSeededFaultKinds;
  if (takes_seconds) return 0;
  return kind == FaultKind::kStale || kind == FaultKind::kDelayedWatch ? 100 : 30;
}

}  // namespace

const FaultText& TextOf(FaultKind kind) {
  return kFaultTexts.at(static_cast<std::size_t>(kind));
}

std::optional<FaultKind> FaultKindNamed(std::string_view name) {
  const auto* const text = std::ranges::find(kFaultTexts, name, &FaultText::name);
  if (text == kFaultTexts.end()) return std::nullopt;
  return static_cast<FaultKind>(text - kFaultTexts.begin());
}

FaultKind FamilyOf(FaultKind kind) {
  const std::string_view name = TextOf(kind).name;
  return FaultKindNamed(name.substr(0, name.find('/'))).value_or(kind);
}

bool IsCrash(FaultKind kind) {
  return FamilyOf(kind) == FaultKind::kCrash || FamilyOf(kind) == FaultKind::kWorkerCrash;
}

// After a mismatch, the latest asterisk takes one more byte.
bool Site::Covers(const Site& call) const {
  if (operation != call.operation && !call.operation.starts_with(operation + '/')) return false;
  std::size_t own = 0;
  std::size_t after_asterisk = 0;
  std::size_t taken_until = 0;
  for (std::size_t at = 0; at < call.key.size();) {
    if (own < key.size() && key[own] == '*') {
      after_asterisk = ++own;
      taken_until = at;
    } else if (own < key.size() && key[own] == call.key[at]) {
      ++own;
      ++at;
    } else if (after_asterisk != 0 && call.key[taken_until] != '/') {
      own = after_asterisk;
      at = ++taken_until;
    } else {
      return false;
    }
  }
  return key.find_first_not_of('*', own) == std::string::npos;
}

std::vector<FaultKind> FaultCounts::NonZero() const {
  std::vector<FaultKind> kinds;
  for (std::size_t kind = 0; kind < kFaultKinds; ++kind) {
    if (numbers.at(kind) != 0) kinds.push_back(static_cast<FaultKind>(kind));
  }
  return kinds;
}

// The rounds have a high rate, a single fault, half of the rate, and a mixture of all kinds.
FaultPlan FaultPlan::OfSeed(std::uint64_t seed, const FaultCounts& candidates) {
  constexpr std::array<std::uint64_t, 4> kHalves = {2, 0, 1, 1};
  FaultPlan plan;
  plan.seed_ = seed;
  const std::vector<FaultKind> kinds = candidates.NonZero();
  if (kinds.empty()) return plan;
  const FaultKind favourite = kinds[(seed - 1) % kinds.size()];
  const std::uint64_t round = (seed - 1) / kinds.size();
  if (round % kHalves.size() == kHalves.size() - 1) {
    for (const FaultKind kind : kinds) plan.percent_[kind] = HighestPercent(kind) / 3;
  }
  plan.percent_[favourite] = HighestPercent(favourite) * kHalves.at(round % kHalves.size()) / 2;
  // An early fault leaves the program time to go wrong.
  const std::uint64_t range = round < 2 ? (candidates[favourite] + 3) / 4 : candidates[favourite];
  plan.certain_[favourite] = 1 + Chance(seed, 0, kSeededFaultKinds)() % range;
  return plan;
}

FaultPlan FaultPlan::Exactly(std::vector<Fault> faults) {
  FaultPlan plan;
  plan.listed_ = std::move(faults);
  return plan;
}

bool FaultPlan::MayHave(FaultKind kind) const {
  return percent_[kind] != 0 || certain_[kind] != 0 ||
         std::ranges::find(listed_, kind, &Fault::kind) != listed_.end();
}

// The rate falls, so that a long program gets dozens of faults and not thousands.
std::optional<Fault> FaultPlan::Choose(FaultKind kind, std::uint32_t call,
                                       std::uint64_t number) const {
  const auto listed = std::ranges::find_if(listed_, [&](const Fault& fault) {
    return !fault.site && fault.kind == kind && fault.call == call;
  });
  if (listed != listed_.end()) return *listed;
  if (percent_[kind] == 0 && number != certain_[kind]) return std::nullopt;
  const std::uint64_t at_full_rate = kind == FaultKind::kStale ? 200 : 20;
  std::mt19937_64 chance = Chance(seed_, call, static_cast<std::uint32_t>(kind));
  const bool hit =
      chance() % (100 * std::max(number, at_full_rate)) < percent_[kind] * at_full_rate;
  if (!hit && number != certain_[kind]) return std::nullopt;
  return Fault{kind, call, static_cast<std::uint32_t>(chance() % Fault::kPreviousVersion)};
}

}  // namespace quorate::testing::internal
