// The state machine of the server, on RocksDB. Reading order of this folder:
//
//   database.h                       this file: opening it; database.cc connects the parts, and
//                                    database_copy.cc examines and adopts copies
//   database_builder.h               creates a database from sorted data
//   checkpoint_rows.h row_block.h    select and encode the rows of a backup
//   state_applier.h                  applies entries in batches
//   engine.h                         RocksDB, and the layout of the data in it
//   memtable_layers.h                applied writes that are only in memory
//   change_set.h state_reader.h      how commands write and read
//   database_view.h merged_cursor.h  consistent views and scans of the memtables and RocksDB
//   cached_past.h                    reads past versions from memory, without a view
//   flusher.h sst_ingester.h         flushing memtables to RocksDB
//   recent_changes_file.h            the recent changes that each flush saves for watchers
//   space/reclaimer.h                compactions and sweeps that free disk space
//   state_hasher.h                   hashing the state for Verify commands (../state_digest.h)
//   published_position.h             a log position that other threads read without a lock
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include "base/result.h"
#include "raft/snapshot.h"
#include "storage/state/state_machine.h"

namespace rocksdb {
class Env;
}

namespace quorate::storage {

struct DatabaseOptions {
  // What is written in memory until it goes to the disk at once. While that goes on, as much again.
  std::uint64_t memtable_bytes = 64 << 20;
  // Of records lately read or written.
  std::uint64_t cache_bytes = 64 << 20;
  // RocksDB's cache of blocks, indexes and filters. It is never larger than the record cache.
  std::uint64_t block_cache_bytes = 64 << 20;
  // Of what lately changed, for those who watch.
  std::uint64_t watch_bytes = 64 << 20;
  // The rate at which a Verify command reads the state, in bytes per second; 0: unlimited.
  std::uint64_t verify_rate = 64 << 20;
  rocksdb::Env* env = nullptr;  // for tests that fill the disk; null: the real one. Outlives it
  // The limit on disk_bytes(), near which garbage is removed sooner; 0: none.
  std::uint64_t max_bytes = 0;
  // The node rejects writes below this much free disk space.
  std::uint64_t min_free_bytes = 0;
  // Values of this size are stored apart from their keys. Only tests change these two.
  std::size_t min_separate_bytes = 2048;
  std::chrono::milliseconds sweep_interval{1000};
  // The time until the first search for garbage. Tests raise it to rule out background reads.
  std::chrono::milliseconds reclaim_delay{1000};
  // Opens the database even if a table's index or footer is corrupt. Reads of that table fail.
  bool tolerate_corrupt_tables = false;
};

// The raft log is the log: what is in memory only is applied again after a crash.
Result<std::unique_ptr<StateMachine>> OpenDatabase(const std::string& path,
                                                   const DatabaseOptions& options);

// What a database, or a copy of one, is the state of as far as it is on the disk, and the last
// configuration applied there (an empty one if none has been). Changes nothing in `path`, and may
// run beside whoever uses the database.
Result<raft::SnapshotMark> ReadDatabaseMark(const std::string& path,
                                            const DatabaseOptions& options);
// Reads all of it, likewise, and checks every checksum. kCorrupt: one does not match.
Status VerifyDatabase(const std::string& path, const DatabaseOptions& options);

// Makes a copied database one of a new cluster: it must be the state at `start.position`, and
// records `start.configuration` from then on. Its sessions belong to another history: they are
// gone, and the keys that were attached to them. Keys with a time to live keep what is left of it,
// and so do leases. The history's floor rises above `start.position`, unless the database was
// converted from etcd. Durable on return. Backups leave out what this removes (checkpoint_rows.h).
Status AdoptDatabase(const std::string& path, const DatabaseOptions& options,
                     const raft::SnapshotMark& start);

}  // namespace quorate::storage
