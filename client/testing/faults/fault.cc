#include "client/testing/faults/fault.h"

#include <algorithm>
#include <random>
#include <utility>

namespace quorate::testing::internal {
namespace {

constexpr std::array<FaultText, kFaultKinds> kFaultTexts = {{
    {"stale",
     "A read that is not strong may come from a node that lags behind other clients' writes.",
     "Make the write conditional on what was read, pass the writer's token to the reader, or use a "
     "strong read."},
    {"lost-reply", "A connection may break after its write was executed.",
     "Retry only in a session, with an idempotency key, or with a condition that the first attempt "
     "makes false."},
    {"pause",
     "A process may be paused until its lock or lease has ended, and then still sends its write.",
     "Fence the write: send it through the lock's session, or make it conditional on the lock's "
     "key."},
    {"late",
     "A write with an unknown outcome may be executed later, after reads that did not show it.",
     "Do not decide on a retry by reading. Use a session, an idempotency key or a condition."},
    {"lost-request", "A connection may break before its write arrives.",
     "Treat an unknown outcome as neither success nor failure, and retry safely until it is "
     "known."},
    {"delayed-watch", "A watch may deliver a change some time after reads show it.",
     "Wait until the watch has reached the index of the write, or read the key."},
    {"broken-watch", "A watch's connection may break at any time.",
     "Resume from the last position that was received, and not from the present."},
}};

// The engine's sequence is the same everywhere, which is not true of the standard distributions.
std::mt19937_64 Chance(std::uint64_t seed, std::uint32_t call, std::uint32_t purpose) {
  std::seed_seq words{static_cast<std::uint32_t>(seed), static_cast<std::uint32_t>(seed >> 32),
                      call, purpose};
  return std::mt19937_64(words);
}

// A high rate of broken connections would keep most programs from getting anywhere.
std::uint64_t HighestPercent(FaultKind kind) {
  if (kind == FaultKind::kPause) return 0;  // each takes seconds
  return kind == FaultKind::kStale || kind == FaultKind::kDelayedWatch ? 100 : 30;
}

}  // namespace

const FaultText& TextOf(FaultKind kind) {
  return kFaultTexts.at(static_cast<std::size_t>(kind));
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
  plan.certain_[favourite] = 1 + Chance(seed, 0, kFaultKinds)() % range;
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
  constexpr std::uint32_t kVariants = 1000;
  const auto listed = std::ranges::find_if(
      listed_, [&](const Fault& fault) { return fault.kind == kind && fault.call == call; });
  if (listed != listed_.end()) return *listed;
  if (percent_[kind] == 0 && number != certain_[kind]) return std::nullopt;
  const std::uint64_t at_full_rate = kind == FaultKind::kStale ? 200 : 20;
  std::mt19937_64 chance = Chance(seed_, call, static_cast<std::uint32_t>(kind));
  const bool hit =
      chance() % (100 * std::max(number, at_full_rate)) < percent_[kind] * at_full_rate;
  if (!hit && number != certain_[kind]) return std::nullopt;
  return Fault{kind, call, static_cast<std::uint32_t>(chance() % kVariants)};
}

}  // namespace quorate::testing::internal
