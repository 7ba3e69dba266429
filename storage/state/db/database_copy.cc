// The functions of database.h that work on a database which no state machine has open.
#include <rocksdb/db.h>

#include <memory>
#include <string>
#include <vector>

#include "storage/state/commands/idempotency.h"
#include "storage/state/commands/leases/leases.h"
#include "storage/state/commands/sessions.h"
#include "storage/state/commands/ttl_expiry.h"
#include "storage/state/db/change_set.h"
#include "storage/state/db/database.h"
#include "storage/state/db/engine.h"
#include "storage/state/db/sst_ingester.h"
#include "storage/state/db/state_reader.h"
#include "storage/state/global/global_state.h"
#include "storage/state/history/history.h"
#include "storage/state/memory/record_cache.h"

namespace quorate::storage {
namespace {

// The cluster clock continues from its old value if anything depends on it. Otherwise it restarts
// as in earlier releases, whose nodes may be restored into the same cluster.
Result<bool> KeepsClusterClock(const History& history, KeySpace& keys) {
  TtlExpiry ttl_expiry;
  const Result<bool> index_read = ttl_expiry.HasDueKeys(0, keys);
  if (!index_read) return Forward(index_read);
  Leases leases;
  QUORATE_RETURN_IF_ERROR(leases.Load(keys));
  const Result<IdempotencyTotal> results = ReadIdempotencyTotal(keys);
  if (!results) return Forward(results);
  return ttl_expiry.next_deadline_us() != TtlExpiry::kNoDeadline || !leases.empty() ||
         history.status().floor != 0 || results->bytes != 0;
}

// Changes a database outside of the log, and leaves its position as it is.
class OfflineWriter {
 public:
  OfflineWriter(const Engine& engine, raft::Position at)
      : at_(at),
        layers_(std::make_shared<MemtableLayers>(at, 0)),
        reader_(engine, layers_, empty_cache_),
        changes_(reader_),
        ingester_(engine) {}

  KeySpace& keys() { return changes_; }
  // Makes the changes durable unless less than `max_bytes` of them are in memory.
  Status FlushAbove(std::uint64_t max_bytes) {
    layers_->Write(changes_.changes(), at_);
    changes_.Clear();
    if (layers_->bytes() < max_bytes) return {};
    layers_->Freeze();
    QUORATE_RETURN_IF_ERROR(ingester_.IngestLayer(*layers_->frozen(), [] {}));
    layers_->DropFrozen();
    return {};
  }

 private:
  const raft::Position at_;
  const std::shared_ptr<MemtableLayers> layers_;
  const RecordCache empty_cache_{0};
  const StateReader reader_;
  ChangeSet changes_;
  SstIngester ingester_;
};

// Removes the rows of all sessions and the keys attached to them.
Status RemoveAllSessions(OfflineWriter& writer, bool keep_clock, std::uint64_t memtable_bytes) {
  constexpr std::size_t kRowsPerStep = 1'000;
  std::string next(Sessions::kAllRows);
  while (true) {
    const Result<std::vector<std::string>> names =
        writer.keys().RowNames(next, Sessions::RowsEnd(), kRowsPerStep);
    if (!names) return Forward(names);
    if (names->empty()) return {};
    for (const std::string& name : *names) {
      if (keep_clock && name == Sessions::kClockRow) continue;
      QUORATE_RETURN_IF_ERROR(Sessions::RemoveRow(name, writer.keys()));
    }
    QUORATE_RETURN_IF_ERROR(writer.FlushAbove(memtable_bytes));
    next = names->back() + '\0';
  }
}

}  // namespace

Result<raft::SnapshotMark> ReadDatabaseMark(const std::string& path,
                                            const DatabaseOptions& options) {
  const Result<std::unique_ptr<Engine>> engine = OpenEngineToRead(path, options);
  if (!engine) return Forward(engine);
  const Result<raft::Position> at = (*engine)->Position();
  if (!at) return Forward(at);
  const Result<std::optional<raft::Configuration>> recorded = (*engine)->Configuration();
  if (!recorded) return Forward(recorded);
  return raft::SnapshotMark{*at, recorded->value_or(raft::Configuration())};
}

Status VerifyDatabase(const std::string& path, const DatabaseOptions& options) {
  const Result<std::unique_ptr<Engine>> engine = OpenEngineToRead(path, options);
  if (!engine) return Forward(engine);
  const auto status = (*engine)->db->VerifyChecksum();
  if (!status.ok()) return FailRocksDb(status, "checking " + path);
  return {};
}

Status AdoptDatabase(const std::string& path, const DatabaseOptions& options,
                     const raft::SnapshotMark& start) {
  const Result<std::unique_ptr<Engine>> opened = OpenEngine(path, options);
  if (!opened) return Forward(opened);
  const Engine& engine = **opened;
  const Result<raft::Position> at = engine.Position();
  if (!at) return Forward(at);
  if (*at != start.position) {
    return Fail(ErrorCode::kCorrupt, path + " contains the state at index " +
                                         std::to_string(at->index) + ", not at index " +
                                         std::to_string(start.position.index) +
                                         " as its manifest specifies. Use another copy");
  }
  OfflineWriter writer(engine, *at);
  History history;
  QUORATE_RETURN_IF_ERROR(history.Load(writer.keys(), at->index));
  history.Invalidate(writer.keys());
  GlobalState global;
  QUORATE_RETURN_IF_ERROR(global.Load(writer.keys()));
  global.CloseAll(writer.keys());
  const Result<bool> keep_clock = KeepsClusterClock(history, writer.keys());
  if (!keep_clock) return Forward(keep_clock);
  QUORATE_RETURN_IF_ERROR(RemoveAllSessions(writer, *keep_clock, options.memtable_bytes));
  writer.keys().PutRow(kConfigurationKey, start.configuration.Encode());
  return writer.FlushAbove(0);
}

}  // namespace quorate::storage
