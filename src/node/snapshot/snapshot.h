// Snapshots on both sides: the one that a node keeps for others, and the one that it is fetching.
//
// A snapshot is a checkpoint of the state machine and a manifest. Whoever needs it asks for pieces
// of its files; what it already holds of them is not asked for again, so that fetching goes on
// after any interruption, even from another node's snapshot, and tables that the present database
// has as well are linked: the checksums decide at the end.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/file_system.h"
#include "base/result.h"
#include "src/node/snapshot/row_stream.h"
#include "storage/files/manifest.h"
#include "storage/state/state_machine.h"

namespace quorate::storage {

// The snapshots that this node keeps for others to fetch, under one directory. At most a handful:
// each keeps its files on the disk. Not thread-safe: one thread (the snapshot lane) owns it.
class SnapshotStore {
 public:
  // Snapshots of an earlier life of the process are removed by Clear().
  SnapshotStore(FileSystem& files, std::string directory, std::uint64_t cluster_id);

  Status Clear();
  // Takes a snapshot of `state` as it is now, beside Apply(), and reads all of it for its
  // checksums. `unless_recorded` is the configuration if the state machine has applied none.
  // kCorrupt: the state is damaged, and stays here. No failure leaves anything behind.
  Result<Manifest> Take(StateMachine& state, const raft::Configuration& unless_recorded,
                        std::uint64_t id);
  // Up to `bytes` at `offset` of file number `file` in the manifest of snapshot `id`; fewer only at
  // its end. kNotFound: that snapshot is no longer kept.
  Result<std::string> Read(std::uint64_t id, std::size_t file, std::uint64_t offset,
                           std::size_t bytes);
  // The same for the snapshot's rows, as RowStream::Read().
  Result<std::string> ReadRows(std::uint64_t id, std::uint64_t offset, std::size_t bytes);
  const Manifest* Find(std::uint64_t id) const;
  Status Drop(std::uint64_t id);

 private:
  struct Kept {
    Manifest manifest;
    std::string directory;
    std::size_t open_number = 0;  // the file read last stays open
    std::unique_ptr<File> open_file;
    std::unique_ptr<RowStream> rows;  // null if the state machine offers none
  };

  FileSystem& files_;
  const std::string directory_;
  const std::uint64_t cluster_id_;
  std::vector<Kept> kept_;
};

// A piece of a file to ask for.
struct Chunk {
  std::size_t file = 0;  // number in the manifest
  std::uint64_t offset = 0;
  std::size_t bytes = 0;
  friend bool operator==(const Chunk&, const Chunk&) = default;
};

// Of a table that is here already, its end is fetched nevertheless, this many bytes, and must be
// the same. Two nodes' tables often have one name and one length, and 32 bits of checksum are too
// few to tell them apart for good. RocksDB ends each with its properties, among them the random id
// of the process that wrote it and a number of its own.
inline constexpr std::uint64_t kTableEndBytes = 4 << 10;

// A snapshot on its way in. Not thread-safe: one thread (the snapshot lane) owns it.
//
// A file has its own name once all of it is here and synced, and is never written to again: another
// directory may hold it too. Until then its name begins with a dot.
class IncomingSnapshot {
 public:
  // Begins or goes on: `directory` is made if need be, what it holds of the manifest's files is
  // kept, everything else in it is removed. Of what is missing, tables (which never change) are
  // linked from the directory `database` if they have the same name and length there; if it is
  // empty or does not exist, all is fetched.
  static Result<IncomingSnapshot> Open(FileSystem& files, std::string directory, Manifest manifest,
                                       const std::string& database = "");
  // Removes what there is of one file in such a directory. Fine if there is nothing.
  static Status Forget(FileSystem& files, const std::string& directory, const std::string& name);

  const Manifest& manifest() const { return manifest_; }
  std::uint64_t received() const { return received_; }  // bytes, of manifest().bytes()

  // The next piece to ask for, of at most `max_bytes`; pieces are handed out once, in order.
  // Nothing: all have been handed out.
  std::optional<Chunk> Next(std::size_t max_bytes);
  // Hands out again what has been handed out and not been written.
  void Rewind();
  // Pieces arrive in the order in which they were handed out; another is kInvalid, and nothing is
  // written. kNoSpace: try again later.
  Status Write(const Chunk& chunk, std::string_view bytes);
  bool complete() const { return received_ == manifest_.bytes(); }
  // Once it is complete: syncs every file and checks it against its checksum. Those that differ are
  // removed, and Next() asks for them again. kCorrupt: some of them have been fetched in this life.
  // kMismatch: they were all here before, and only looked alike.
  Status Finish();

 private:
  struct Incoming {
    std::uint64_t have = 0;   // bytes
    std::uint64_t found = 0;  // of these, those that an earlier life has written to a part
    bool linked = false;      // from the present database
    bool differs = false;     // so it has turned out
    bool fetched = false;     // in this life, at least its end
    bool whole = false;       // under its own name
    bool checked = false;
  };

  IncomingSnapshot(FileSystem& files, std::string directory, Manifest manifest);
  Status TakeUp(const std::string& name);
  void LinkTables(const std::string& database);
  bool EndsLike(const Chunk& chunk, std::string_view bytes) const;
  std::string PathOf(std::size_t number) const;
  Status OpenPart(std::size_t number);
  Status WriteAgain(std::uint64_t bytes);
  Status FinishPart(std::size_t number);
  Status MakeWhole(std::size_t number);
  Result<bool> Matches(std::size_t number) const;
  Status SyncPart();  // if there is anything to sync

  FileSystem* files_;
  std::string directory_;
  Manifest manifest_;
  std::uint64_t received_ = 0;
  std::vector<Incoming> incoming_;  // as in the manifest
  std::size_t next_file_ = 0;
  std::uint64_t next_offset_ = 0;
  std::size_t part_number_ = 0;
  std::unique_ptr<File> part_;  // the one written to last
  std::uint64_t unsynced_ = 0;  // bytes, of part_
};

}  // namespace quorate::storage
