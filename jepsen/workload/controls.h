// Bugs that --control injects into the clients of a workload, to prove that the checkers can fail.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace quorate::workload {

enum class Bug : std::uint8_t {
  kNone,
  kWatcherStays,
  kStreamRestarts,
  kStreamStalls,
  kBarging,
  kUnguardedWrites,
  kUsurping,
  kNoResignation,
  kObserverGoesBack,
  kNoRaces,
};

struct Control {
  std::string_view name;
  std::string_view workload;
  Bug bug;
  std::string_view help;
};

inline constexpr std::array kControls = {
    Control{"watcher-stays", "watch", Bug::kWatcherStays, "a watcher never leaves its node"},
    Control{"stream-restarts", "watch", Bug::kStreamRestarts,
            "an event stream resumes at its first position, and not at its last id"},
    Control{"stream-stalls", "watch", Bug::kStreamStalls,
            "an event stream delivers nothing after a leader change"},
    Control{"lock-barging", "lock", Bug::kBarging, "a client takes a free lock without queueing"},
    Control{"lock-unguarded", "lock", Bug::kUnguardedWrites,
            "a holder writes outside the lock's session"},
    Control{"leader-ignores-loss", "election", Bug::kUnguardedWrites,
            "a leader keeps writing after it has lost the leadership"},
    Control{"leader-usurps", "election", Bug::kUsurping,
            "a candidate claims the current leader's token"},
    Control{"leader-stays", "election", Bug::kNoResignation,
            "a leader reports its resignation but keeps the leadership"},
    Control{"observer-goes-back", "election", Bug::kObserverGoesBack,
            "an observer reports an earlier leader again"},
    Control{"no-races", "reads", Bug::kNoRaces, "a slow read never asks a second node"},
};

}  // namespace quorate::workload
