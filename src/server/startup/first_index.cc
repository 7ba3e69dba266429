#include "src/server/startup/first_index.h"

#include <algorithm>
#include <chrono>

#include "storage/files/first_index.h"

namespace quorate::server {
namespace {

void LogFirstIndex(raft::Index first_index, bool short_rule,
                   std::chrono::system_clock::time_point now, Logger& log) {
  const bool is_short = first_index < storage::kFirstLongIndex;
  log.Info(is_short ? "the new incarnation has short revisions, of 14 digits"
                    : "the new incarnation has long revisions, of 15 digits or more",
           {{"first_index", first_index}});
  if (short_rule && !is_short) {
    log.Warn(
        "revisions cannot be short, because the data already has long ones. Clients that round "
        "them, such as APISIX, cannot watch");
  }
  if (first_index > (is_short ? storage::ShortIndexAt(now) : storage::LongIndexAt(now))) {
    log.Warn(
        "the data's indexes are ahead of this machine's clock, so a restore of an older backup can "
        "repeat them. If the clock is wrong, correct it and restore again");
  }
}

}  // namespace

// The long rule prevails, because it never starts below an earlier incarnation.
raft::Index FirstIndexChooser::Choose() const {
  const auto now = std::chrono::system_clock::now();
  const bool short_rule =
      std::ranges::all_of(preferences_, [](const auto& member) { return member.second; });
  const raft::Index first_index =
      history_.awaits_first_entry()
          ? storage::FirstIndexAfterConversion(history_.imported_through, now, short_rule)
          : storage::FirstIndexAfterRestore(last_index_, now, short_rule);
  LogFirstIndex(first_index, short_rule, now, log_);
  return first_index;
}

}  // namespace quorate::server
