// The state machine without RocksDB: the real executor on std::map, and the same crash contract.
// A crash falls back to an earlier flush, which holds data and position together.
//
// This folder models the database. Read model_state.h, then this file.
//
// Reading order of this folder:
//   model_state.h           the data, and its form on the virtual disk
//   model_keys.h            the interfaces through which commands and readers use that data
//   model_state_machine.h   the state machine
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/proto/wire.pb.h"
#include "storage/state/access/access_control.h"
#include "storage/state/commands/leases/leases.h"
#include "storage/state/global/global_state.h"
#include "storage/state/history/history.h"
#include "storage/state/watch/change_log.h"
#include "storage/state/watch/change_recorder.h"
#include "storage/state/commands/ttl_expiry.h"
#include "storage/state/commands/sessions.h"
#include "storage/state/state_machine.h"
#include "tests/sim/state/model_state.h"
#include "tests/sim/runtime/random.h"
#include "tests/sim/disk/virtual_disk.h"
#include "tests/sim/disk/watched_files.h"

namespace quorate::sim {

// An entry that a node has just applied, with its result and the state after it.
struct AppliedEntry {
  const raft::Entry& entry;
  const storage::Applied& applied;
  const ModelState& state;
  const storage::HistoryStatus& history;
};

class ModelStateMachine : public storage::StateMachine {
 public:
  // Called for every entry as it is applied.
  using Observer = std::function<void(const AppliedEntry&)>;
  // All of it must outlive the state machine.
  struct Surroundings {
    VirtualDisk& disk;
    storage::FileSystem& files;  // the same disk, watched
    std::function<SimTime()> now;
    PassPoint pass;
    Observer observer;
    // Whether the next checkpoint's position is newer than its data, as RocksDB's may be: it copies
    // the one after the other.
    std::function<bool()> tears;
    bool hands_out_torn = false;  // what WorldControl::kTornSnapshot breaks
  };

  // Makes an empty one if there is none in `directory`.
  static storage::Result<std::unique_ptr<ModelStateMachine>> Open(const Surroundings& surroundings,
                                                                  const std::string& directory);

  storage::Result<std::vector<storage::Applied>> Apply(
      std::span<const raft::Entry> entries) override;
  std::vector<storage::Applied> ApplyAtOnce(std::span<const raft::Entry> entries) override;
  raft::Position applied() const override { return state_.at; }
  raft::Position flushed() const override { return flushed_state().at; }
  storage::Result<std::optional<storage::ReadOutcome>> Get(std::string_view key,
                                                           Cost cost) const override;
  std::unique_ptr<storage::StateView> View() const override;
  storage::SessionStats sessions() const override;
  storage::HistoryStatus history() const override { return history_.status(); }
  storage::Due DueAt(std::uint64_t clock_us, std::size_t max_sessions) override;
  std::shared_ptr<const storage::AccessPolicy> access() const override { return access_.Get(); }
  const storage::ChangeLog& changes() const override { return changes_; }
  storage::Status Flush() override;
  std::optional<raft::Configuration> configuration() const override { return state_.configuration; }
  std::uint64_t disk_bytes() const override;
  storage::Result<raft::SnapshotMark> Checkpoint(const std::string& directory) override;

  std::uint64_t hash() const { return state_.hash; }
  const ModelState& state() const { return state_; }
  // What a crash now would fall back to at worst.
  const ModelState& flushed_state() const;

 private:
  struct PendingFlush {
    SimTime end;
    std::shared_ptr<const ModelState> state;
  };

  ModelStateMachine(Surroundings surroundings, std::string directory, StoredState stored);
  ModelState Copy() const;
  storage::Applied ApplyOne(const raft::Entry& entry, storage::ChangeRecorder& keys);

  const Surroundings world_;
  const std::string directory_;
  ModelState state_;
  storage::Sessions sessions_;
  storage::ChangeLog changes_;
  storage::TtlExpiry deadlines_;
  storage::AccessStore access_;
  storage::History history_;
  storage::Leases leases_;
  storage::GlobalState global_;
  storage::Features features_;
  wire::Command command_;
  std::uint64_t generation_ = 0;
  bool failed_ = false;  // by an error of the disk: as RocksDB does, it takes nothing any more
  // Work runs ahead of the clock: what it has flushed counts once its time has come.
  mutable std::deque<PendingFlush> pending_;
  mutable std::shared_ptr<const ModelState> flushed_;
};

}  // namespace quorate::sim
