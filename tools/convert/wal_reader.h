// Reads etcd's write-ahead log. Only the log has the cluster ID, and shows whether the database is
// up to date.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/file_system.h"
#include "tools/convert/errors.h"

namespace quorate::convert {

struct WalSummary {
  std::uint64_t cluster_id = 0;  // 0 if there is no readable log
  std::uint64_t term = 0;
  std::uint64_t commit = 0;
  // The index of the first request or installed snapshot that the database lacks, or 0.
  std::uint64_t first_unapplied = 0;
  bool crashed = false;
  bool incomplete = false;  // it has an invalid record, or ends before the database does
  std::uint64_t member_id = 0;
  std::uint64_t last_index = 0;  // of an entry or a snapshot
  std::uint64_t last_entry_term = 0;
  // The first of the latest terms in which the member voted for itself, or 0.
  std::uint64_t own_votes_since = 0;

  // A leader that loses its majority keeps voting for itself. A follower does so in terms that have
  // no entries, and in an election that it loses, which the log cannot tell from one that it wins.
  bool was_follower() const { return own_votes_since == 0 || own_votes_since > last_entry_term; }
};

// `applied` is the database's log index. A segment is read up to its first invalid record.
Result<WalSummary> ReadWal(storage::FileSystem& files, const std::string& directory,
                           std::uint64_t applied);

// `request` is empty for an entry of another kind.
using WalEntryVisitor = std::function<void(std::uint64_t index, std::string_view request)>;
// Visits at least the entries after `index`, as they were written. An entry replaces the earlier
// ones at and after its index.
Status ForEachWalEntry(storage::FileSystem& files, const std::string& directory,
                       std::uint64_t index, const WalEntryVisitor& visit);

}  // namespace quorate::convert
