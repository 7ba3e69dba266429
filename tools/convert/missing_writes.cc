#include "tools/convert/missing_writes.h"

namespace quorate::convert {
namespace {

constexpr const char* kStopInOrder =
    "Start etcd again, stop its members with SIGTERM, the leader after all others have exited, and "
    "convert the leader's directory";

// A snapshot needs no log, and neither does the copied database of a cluster's only member.
std::optional<MissingWrites> CheckWithoutLog(const Input& input) {
  if (input.form == InputForm::kDirectory) {
    return MissingWrites{"there is no readable log in member/wal",
                         "If etcd used --wal-dir, link that directory there. Otherwise convert a "
                         "file from `etcdctl snapshot save`"};
  }
  if (input.form == InputForm::kSnapshot || input.meta.members.size() <= 1) return std::nullopt;
  return MissingWrites{
      "it is the database of one of several members, without the log that shows which one led",
      "Convert the leader's whole data directory, or a file from `etcdctl snapshot save`"};
}

std::optional<MissingWrites> CheckLog(const WalSummary& wal, const EtcdMeta& meta) {
  if (wal.incomplete) return MissingWrites{"the log in member/wal is damaged", kStopInOrder};
  if (wal.was_follower() || meta.removed_members.contains(wal.member_id)) {
    return MissingWrites{"this member was a follower, or had been removed, when it stopped",
                         "Convert the directory of the member that led last, once all have "
                         "stopped. If every directory is rejected: " +
                             std::string(kStopInOrder)};
  }
  // etcd writes its database about 100 ms after it acknowledges a request, and a crash can also
  // lose the log's commit index. Version 3.4, which stores no term, does not record the index of a
  // request that changes nothing, so there only a crash counts.
  const bool committed = meta.term != 0 && wal.first_unapplied <= wal.commit;
  if (wal.first_unapplied != 0 && (wal.crashed || committed)) {
    return MissingWrites{std::string("it is behind etcd's write-ahead log") +
                             (wal.crashed ? ", and wal/*.tmp is left from a crash" : ""),
                         kStopInOrder};
  }
  if (wal.crashed && meta.members.size() > 1) {
    return MissingWrites{
        "wal/*.tmp is left from a crash, after which the other members may have elected a leader",
        kStopInOrder};
  }
  return std::nullopt;
}

}  // namespace

std::optional<MissingWrites> FindMissingWrites(const Input& input) {
  if (input.database.torn()) {
    return MissingWrites{"one meta page is damaged",
                         input.form == InputForm::kSnapshot ? "Save a new snapshot" : kStopInOrder};
  }
  return input.wal.cluster_id == 0 ? CheckWithoutLog(input) : CheckLog(input.wal, input.meta);
}

}  // namespace quorate::convert
