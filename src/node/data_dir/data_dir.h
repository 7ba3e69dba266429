// The data directory: who may use it, and whose it is.
//
//   LOCK           held while a process runs
//   IDENTITY       format version, cluster id, node id, member uuid, origin; text, with a checksum
//   CURRENT        which generation of the database counts; text, with a checksum
//   STARTS         how often it has been started (boot_history.h)
//   RESTARTS       when and how recent processes ended (src/server/status/restart_log.h)
//   PEERS          what is remembered of the other members' directories
//   ETCD_URLS      where the members serve the etcd API (src/server/peer/etcd_urls.h)
//   QUARANTINED    why this node must not take part any more; there only if it must not
//   APPLY_STOPPED  where the last process stopped applying (src/node/repair/apply_stop.h)
//   RECOVERED, before-*/  of a survivor that went on alone (force_new_cluster.h)
//   REMOVED        why the cluster goes on without it for good; there only if it does
//   log/           segments (log.h)
//   db-00000001/   the database (state_machine.h); db-<CURRENT + 1> is a snapshot on its way in
//   INCOMING       the manifest of that snapshot, so that fetching it goes on after a restart
//   snapshots/     kept for other nodes to fetch (snapshot.h)
//
// This folder manages the data directory. Read in this order:
//   data_dir.h             its layout, identity and lock
//   boot_history.h         the count of its starts
//   rollback_detector.h    detects a peer whose directory was replaced by an older copy
//   disk_space_monitor.h   decides whether the disk is full
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "base/file_system.h"
#include "base/result.h"
#include "raft/types.h"

namespace quorate::storage {

inline constexpr std::uint32_t kFormatVersion = 2;
inline constexpr char kPeersName[] = "PEERS";

struct Identity {
  // By which members greet each other; fixed by the first boot's --cluster and --cluster-name.
  // Clients are told another one, drawn at the founding (raft::Configuration::cluster_id).
  std::uint64_t cluster_id = 0;
  raft::NodeId node_id = 0;
  raft::Uuid uuid;
  // Of the backup that the cluster was restored from (Manifest::id), or of the survivor that went
  // on alone (force_new_cluster.h); 0 if none: nodes with different origins never had the same
  // state, and must not talk to each other.
  std::uint64_t origin = 0;
  std::uint64_t kept_cluster_id = 0;  // of that backup's cluster, which the new one is known by too
  std::uint32_t format_version = kFormatVersion;
};

// Which database counts. Switching it is the one commit point of installing a snapshot.
struct CurrentDatabase {
  std::uint32_t generation = 1;
  // Of the snapshot that it came from; {0, 0}: it is the first one.
  raft::Position installed;
  friend bool operator==(const CurrentDatabase&, const CurrentDatabase&) = default;
};

// For whoever only looks at a data directory: they neither lock it nor change anything. kNotFound:
// there is no identity. kCorrupt, kMismatch: as from DataDir::Open().
Result<Identity> ReadIdentity(FileSystem& files, const std::string& directory);
Result<CurrentDatabase> ReadCurrent(FileSystem& files, const std::string& directory);
// "db-00000001"
std::string DatabaseName(std::uint32_t generation);

class DataDir {
 public:
  // What the operator says this directory should be.
  struct Expected {
    std::uint64_t cluster_id = 0;
    raft::NodeId node_id = 0;
  };

  // Locks an existing directory and checks that it is the expected node's; of which cluster it is,
  // identity() says, and `expected` only seeds a first boot. kNotFound: empty or absent, and the
  // message says that a first boot needs --bootstrap, and that a node which lost its directory must
  // not be given it. kMismatch: another node's, or of a format that this version does not read.
  // kCorrupt: damaged, or quarantined, for the reason in the message.
  static Result<std::unique_ptr<DataDir>> Open(FileSystem& files, const std::string& path,
                                               const Expected& expected);
  // First boot: makes the directory with a new identity. kExists: it holds one, or a part of one;
  // nothing is changed then. A crash half way leaves a directory that Bootstrap() accepts again:
  // IDENTITY is written last. `make_log` makes the log in the directory that it is given, and with
  // an `origin` also the database, named FirstDatabaseName(), beside it; both durable but for the
  // database's own name.
  static Result<std::unique_ptr<DataDir>> Bootstrap(
      FileSystem& files, const std::string& path, const Expected& expected, raft::Uuid uuid,
      const std::function<Status(const std::string&)>& make_log, std::uint64_t origin = 0,
      std::uint64_t kept_cluster_id = 0);

  const Identity& identity() const { return identity_; }
  const std::string& path() const { return path_; }
  std::string log_path() const { return path_ + "/log"; }
  std::string snapshots_path() const { return path_ + "/snapshots"; }
  std::string incoming_manifest_path() const { return path_ + "/INCOMING"; }

  // Of the database that a new directory begins with.
  static std::string FirstDatabaseName();
  // Any thread, beside SwitchDatabase(), which belongs to one.
  CurrentDatabase current() const;
  std::string database_path() const { return DatabasePath(current().generation); }
  std::string next_database_path() const { return DatabasePath(current().generation + 1); }
  // Makes the next generation the current one, durably and atomically: write, sync, rename, sync.
  // The one before it is still there. kNoSpace: nothing has changed.
  Status SwitchDatabase(raft::Position installed);
  // Removes every database but the current one, and `keep_next` or not the one that is on its way
  // in. Not beside SwitchDatabase().
  Status RemoveOtherDatabases(bool keep_next);

  // What RollbackDetector::Encode() gave; empty if there is nothing yet.
  Result<std::string> ReadPeers() const;
  Status WritePeers(std::string text);

  // Marks the directory so that Open() refuses it from now on, with this reason.
  Status Quarantine(const std::string& reason);
  // The same for a member that was removed, which is nothing bad.
  Status MarkRemoved(const std::string& reason);

 private:
  DataDir(FileSystem& files, std::string path, Identity identity, CurrentDatabase current,
          std::unique_ptr<FileLock> lock);

  std::string DatabasePath(std::uint32_t generation) const;
  Status WriteCurrent(const CurrentDatabase& current);

  FileSystem& files_;
  const std::string path_;
  const Identity identity_;
  mutable std::mutex mutex_;
  CurrentDatabase current_;
  const std::unique_ptr<FileLock> lock_;
};

}  // namespace quorate::storage
