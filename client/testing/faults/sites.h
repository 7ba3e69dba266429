// Groups the calls of a program's runs into sites, and aims faults at them.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <unordered_map>
#include <vector>

#include "client/testing/faults/injector.h"

namespace quorate::testing::internal {

// How early a search tries a target, judged by what its call does.
enum class Priority : std::uint8_t { kFirst, kSuggested, kUsual, kLibrary };

// One fault at one site.
struct Target {
  Fault fault;                    // at the first call of the site
  std::vector<Fault> enabling{};  // the faults of the run in which the site appeared
  // A few substitutes for `fault`: later calls of the site, and other variants.
  std::vector<Fault> alternatives{};
  bool is_reuse = false;  // The site is also used without the enabling faults.
  Priority priority = Priority::kUsual;
};

// Such as "slow on Txn address/*".
std::string Describe(const Fault& fault);

// True for the mild faults that fail a write, break a watch or end a lease.
bool NeedsRecovery(FaultKind kind);

class Sites {
 public:
  // A word of a key counts as random until two runs have used it. The other functions therefore
  // need two runs without faults first. Each run may be learned only once.
  void Learn(const RunRecord& run);
  // Replaces numbers and random words with asterisks.
  std::string PatternOf(std::string_view key) const;
  // Such as "put orders/*".
  std::string NameOf(const Site& site) const;

  // The targets of all kinds that no earlier call has returned, in the order of the run.
  std::vector<Target> TakeNewTargets(const RunRecord& run);
  // The same for sites of `plain`, a run without faults, that the program uses again to recover
  // from the only fault of `run`: a failed write, a broken watch or an expiry.
  std::vector<Target> TakeRecoveryTargets(const RunRecord& run, const RunRecord& plain);
  // The faults of a run, each with a site, so that they can be replayed with other random keys.
  std::vector<Fault> AimedFaults(const RunRecord& run) const;

 private:
  using TargetName = std::tuple<FaultKind, std::uint32_t, std::string, std::string>;

  std::string PatternOfWord(std::string_view word) const;
  std::vector<const CallRecord*> RecoveryCalls(const RunRecord& run, const CallRecord& failed,
                                               const RunRecord& plain) const;

  std::unordered_map<std::string, int> runs_by_word_;
  std::set<TargetName> taken_;
};

}  // namespace quorate::testing::internal
