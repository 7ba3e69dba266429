#include "src/server/startup/first_index.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "src/server/peer/etcd_urls.h"
#include "storage/files/checksummed_text.h"
#include "storage/files/first_index.h"

namespace quorate::server {
namespace {

bool KnowsEtcdMembers(const std::string& data_dir, storage::FileSystem& files) {
  const std::string path = data_dir + "/" + EtcdUrls::kFileName;
  return !EtcdUrls(storage::ReadChecksummedText(files, path).value_or("")).empty();
}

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

std::optional<bool> PrefersShortRevisions(const ServerOptions& options,
                                          storage::FileSystem& files) {
  if (options.short_revisions) return options.short_revisions;
  const bool recovers_etcd_cluster =
      !options.recover_alone.empty() && KnowsEtcdMembers(options.data_dir, files);
  if (options.etcd.enabled() || recovers_etcd_cluster) return true;
  return std::nullopt;
}

// The long rule prevails, because it never starts below an earlier incarnation.
bool FirstIndexChooser::UsesShortRule() const {
  const auto is_preferred = [this](bool short_revisions) {
    return std::ranges::any_of(
        preferences_, [&](const auto& member) { return member.second == short_revisions; });
  };
  return !is_preferred(false) && (is_preferred(true) || history_.awaits_first_entry());
}

raft::Index FirstIndexChooser::Choose() const {
  const auto now = std::chrono::system_clock::now();
  const bool short_rule = UsesShortRule();
  const raft::Index first_index =
      history_.awaits_first_entry()
          ? storage::FirstIndexAfterConversion(history_.imported_through, now, short_rule)
          : storage::FirstIndexAfterRestore(last_index_, now, short_rule);
  LogFirstIndex(first_index, short_rule, now, log_);
  return first_index;
}

}  // namespace quorate::server
