// client/testing/faults: gives some of a program's calls the worst outcome that the manual allows.
// Nothing here knows a protocol. Reading order:
//
//   fault.h       this file: the kinds of faults, and the plan that chooses them
//   calls.h       what a relay says about a call
//   call_log.h    records calls, and chooses their faults
//   shapes.h      the shapes that suit a call, and their effects
//   injector.h    carries out the faults
//   late_writes.h holds writes until a chosen later call
//   slow_clock.h  delays expiry
//   staleness.h   the states that a read may return
//   holders.h     finds the holders of locks and leases, and lets those end
//   holdings.h    counts their hand-overs (holder.h describes one holder)
//   sites.h       groups calls into sites, and aims faults at them
//   replay.h      faults as text
//   notation.h    keys, values and transactions as text (facts.h has their meaning)
//   explanation.h what a fault did, with a hint from the rules of hints.h
//   report.h      lists the calls and explains the faults
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::testing::internal {

// Each kind is one shape of a fault. The name FAULT/SHAPE makes it a member of the family FAULT.
enum class FaultKind : std::uint8_t {
  kStale,
  kLostReply,
  kPause,
  kLate,
  kLostRequest,
  kDelayedWatch,
  kBrokenWatch,
  kSlow,
  kFailedRead,
  kOutage,
  kBrokenTwice,
  kCompacted,
  kCrash,
  kRevoked,
  // The hard shapes, from the cheapest one. From kDelayedWatchLong on, they cost seconds.
  kStaleBack,
  kStaleLong,
  kStaleUnmet,
  kFailedReadError,
  kLostReplyError,
  kLostRequestError,
  kFailedReadCut,
  kBrokenWatchCut,
  kCrashBefore,
  kWorkerCrash,
  kWorkerCrashBefore,
  kCompactedRead,
  kLateLast,
  kLateBetween,
  kDelayedWatchLong,
  kCompactedLong,
  kLateExpiry,
  kSlowReply,
  kOutageBefore,
  kSlowLongReply,
  kSlowLong,
  kOutageNoLeader,
  kPauseLong
};
inline constexpr std::size_t kFaultKinds = 37;
inline constexpr std::size_t kMildFaultKinds = 14;
// Seeded runs use only this many kinds, from the first, unless others are asked for.
inline constexpr std::size_t kSeededFaultKinds = 7;

struct FaultText {
  std::string_view name;
  std::string_view why_allowed;
};
const FaultText& TextOf(FaultKind kind);
std::optional<FaultKind> FaultKindNamed(std::string_view name);
FaultKind FamilyOf(FaultKind kind);
inline bool IsHard(FaultKind kind) {
  return static_cast<std::size_t>(kind) >= kMildFaultKinds;
}
inline bool CostsSeconds(FaultKind hard) {
  return hard >= FaultKind::kDelayedWatchLong;
}
// True for the kinds that kill processes, which only `quorate test` can do.
bool IsCrash(FaultKind kind);

// A number for each kind of fault.
struct FaultCounts {
  std::array<std::uint64_t, kFaultKinds> numbers{};

  std::uint64_t& operator[](FaultKind kind) { return numbers.at(static_cast<std::size_t>(kind)); }
  std::uint64_t operator[](FaultKind kind) const {
    return numbers.at(static_cast<std::size_t>(kind));
  }
  std::vector<FaultKind> NonZero() const;
};

// Stands for a place in the program. In `key`, an asterisk matches any bytes except a slash. The
// operation "txn" covers all transactions, and "txn/if-put" only those with these steps.
struct Site {
  std::string operation;
  std::string key{};

  bool Covers(const Site& call) const;
  friend bool operator==(const Site&, const Site&) = default;
};

struct Fault {
  // The variant of a stale read that misses only the last change. Seeds draw smaller variants.
  static constexpr std::uint32_t kPreviousVersion = 1000;
  // The variant of an outage that reverses whether its write is executed. The program receives the
  // same errors.
  static constexpr std::uint32_t kOpposite = 1001;

  FaultKind kind = FaultKind::kStale;
  // With a site: counts the calls that it covers and that could have this fault, from 1. Otherwise
  // a hash of the call's operation, key and count. Both survive the removal of other faults.
  std::uint32_t call = 0;
  // Chooses the stale version, how late a write arrives, the error, or (with a site) the lease that
  // ends.
  std::uint32_t variant = 0;
  std::optional<Site> site{};

  friend bool operator==(const Fault&, const Fault&) = default;
};

// The default plan has no faults, and only counts the calls that could have one.
class FaultPlan {
 public:
  FaultPlan() = default;
  // Seeds take turns to favour one of the kinds that have candidates, because a lost write would
  // hide a stale read. One of that kind's candidates always gets the fault.
  static FaultPlan OfSeed(std::uint64_t seed, const FaultCounts& candidates);
  static FaultPlan Exactly(std::vector<Fault> faults);

  bool MayHave(FaultKind kind) const;
  // `number` counts the candidates of this kind, from 1.
  std::optional<Fault> Choose(FaultKind kind, std::uint32_t call, std::uint64_t number) const;

  const std::vector<Fault>& listed() const { return listed_; }

  // A lease with more time left gets no pause. The default keeps seeded runs quick.
  std::chrono::milliseconds max_pause{3000};
  // `quorate test` ends the run as hung after this time, which is shorter than its timeout.
  std::optional<std::chrono::milliseconds> patience;
  // An injected bug: strong reads are stale too, which our checkers must notice.
  bool treats_strong_reads_as_weak = false;

 private:
  std::uint64_t seed_ = 0;
  FaultCounts percent_;  // of the first candidates; later ones get fewer faults
  FaultCounts certain_;  // the number of the candidate that gets the fault anyway, or 0
  std::vector<Fault> listed_;
};

}  // namespace quorate::testing::internal
