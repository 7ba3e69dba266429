// client/testing/faults: gives some of a program's calls the worst outcome that the manual allows.
// Nothing here knows a protocol. Reading order:
//
//   fault.h       this file: the kinds of faults, and the plan that chooses them
//   calls.h       what a relay says about a call
//   injector.h    records calls, and carries out their faults
//   staleness.h   the states that a read may return
//   holders.h     finds the holders of locks and leases, and lets those end
//   report.h      lists the calls and explains the faults
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace quorate::testing::internal {

enum class FaultKind : std::uint8_t {
  kStale,
  kLostReply,
  kPause,
  kLate,
  kLostRequest,
  kDelayedWatch,
  kBrokenWatch
};
inline constexpr std::size_t kFaultKinds = 7;

struct FaultText {
  std::string_view name;
  std::string_view why_allowed;
  std::string_view usual_fix;
};
const FaultText& TextOf(FaultKind kind);

// A number for each kind of fault.
struct FaultCounts {
  std::array<std::uint64_t, kFaultKinds> numbers{};

  std::uint64_t& operator[](FaultKind kind) { return numbers.at(static_cast<std::size_t>(kind)); }
  std::uint64_t operator[](FaultKind kind) const {
    return numbers.at(static_cast<std::size_t>(kind));
  }
  std::vector<FaultKind> NonZero() const;
};

struct Fault {
  FaultKind kind = FaultKind::kStale;
  // A hash of the call's operation, key and count. It survives the removal of other faults.
  std::uint32_t call = 0;
  std::uint32_t variant = 0;  // chooses the stale version, or how late a write arrives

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

  // An injected bug: strong reads are stale too, which our checkers must notice.
  bool treats_strong_reads_as_weak = false;

 private:
  std::uint64_t seed_ = 0;
  FaultCounts percent_;  // of the first candidates; later ones get fewer faults
  FaultCounts certain_;  // the number of the candidate that gets the fault anyway, or 0
  std::vector<Fault> listed_;
};

}  // namespace quorate::testing::internal
