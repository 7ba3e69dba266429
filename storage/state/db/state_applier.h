// Applies log entries to the memtable layers in batches.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "client/common/mutex.h"
#include "storage/state/commands/execute.h"
#include "storage/state/commands/read_keys.h"
#include "storage/state/db/change_set.h"
#include "storage/state/db/memtable_layers.h"
#include "storage/state/db/state_reader.h"
#include "storage/state/state_machine.h"
#include "storage/state/watch/change_recorder.h"

namespace quorate::storage {

// Owns the state that commands keep in memory: sessions, users, deadlines, history and leases. One
// thread at a time may apply. The const methods are thread-safe.
class StateApplier {
 public:
  // Called for each Verify command, when the layers hold exactly the state after it.
  using OnVerify = std::function<void(const wire::Verify&)>;
  // Blocks while a layer of more than this size is being flushed and memory is short.
  using WaitForFlush = std::function<void(std::uint64_t bytes)>;

  // `configuration` is the last applied one. The references must outlive this object.
  StateApplier(const StateReader& reader, MemtableLayers& layers, ChangeLog& change_log,
               std::optional<raft::Configuration> configuration, OnVerify on_verify,
               WaitForFlush wait_for_flush);
  // Must be called first.
  Status Load();

  // Applies as many entries as fill a batch. With kMemoryOnly it stops before an entry that may
  // need the disk, and cannot fail. If an entry fails, it returns the results of the earlier
  // ones, or the error if there are none. It must not be called again after that.
  Result<std::vector<Applied>> Apply(std::span<const raft::Entry> entries, StateMachine::Cost cost);
  // The error of the failed entry. It is permanent, because that command may have changed the state
  // in memory, which is therefore never published again. For the applying thread.
  const Status& status() const { return status_; }
  Due DueAt(std::uint64_t clock_us, std::size_t max_sessions);

  // These are as in StateMachine.
  SessionStats stats() const;
  HistoryStatus history() const;
  raft::Index requested_floor() const;
  BackupRecord backups() const;
  std::optional<raft::Configuration> configuration() const;
  std::shared_ptr<const AccessPolicy> access() const { return access_.Get(); }
  const NoticeBoard& notices() const { return global_.board(); }
  const ResponseLedger& responses() const { return sessions_.ledger(); }

 private:
  std::vector<Applied> ApplyBatch(std::span<const raft::Entry> entries, StateMachine::Cost cost);
  Result<Applied> ApplyEntry(const raft::Entry& entry, const wire::Command* command);
  Result<Applied> ApplyUnboundedEntry(const raft::Entry& entry, const wire::Command* command);
  void StartDiskReads(std::span<const raft::Entry> entries);
  void PrefetchReads(std::span<const raft::Entry> entries);
  std::optional<std::size_t> PreloadReads(const wire::Command& command, std::size_t encoded_bytes);
  std::optional<std::size_t> PreloadListedKeys(bool with_values, std::size_t encoded_bytes);
  void Write(raft::Position position);
  void WriteChanges(raft::Position position);
  void Publish();
  Status PublishBackups();
  Status LoadIdempotencyTotal();

  const StateReader& reader_;
  MemtableLayers& layers_;
  const OnVerify on_verify_;
  const WaitForFlush wait_for_flush_;
  ChangeSet changes_;                        // a member so that its memory is reused
  wire::Command command_;                    // also reused
  std::vector<std::string_view> read_keys_;  // also reused
  std::vector<ReadKey> listed_keys_;         // likewise
  Sessions sessions_;
  AccessStore access_;
  TtlExpiry ttl_expiry_;
  History history_;
  Leases leases_;
  GlobalState global_;
  IdempotencyTotal idempotency_;
  Features features_;
  ChangeRecorder recorder_;
  Status status_;

  mutable Mutex published_mutex_;
  SessionStats published_stats_ QUORATE_GUARDED_BY(published_mutex_);
  HistoryStatus published_history_ QUORATE_GUARDED_BY(published_mutex_);
  raft::Index published_requested_floor_ QUORATE_GUARDED_BY(published_mutex_) = 0;
  BackupRecord published_backups_ QUORATE_GUARDED_BY(published_mutex_);
  std::optional<raft::Configuration> configuration_ QUORATE_GUARDED_BY(published_mutex_);
};

}  // namespace quorate::storage
