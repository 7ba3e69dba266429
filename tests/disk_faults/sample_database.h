// A small database with several tables in two levels, separate values, garbage and history.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "storage/state/db/database_view.h"
#include "storage/state/db/state_applier.h"
#include "tests/disk_faults/faulty_disk.h"
#include "tests/support/storage_test_util.h"
#include "tests/unit/state/range_command_test.h"

namespace quorate::storage::disk_faults {

// The keys "k100" to "k159" have history. Some belong to this session or lease, or have a TTL.
inline constexpr std::uint64_t kSession = 3;
inline constexpr std::uint64_t kLease = 7;
inline constexpr std::uint64_t kAfterAllDeadlines = 1'000'000'000;
inline constexpr raft::Index kPast = 70;  // all keys had their first value

// Every read uses the disk, and nothing runs in the background.
inline constexpr DatabaseOptions kUncached{.cache_bytes = 0,
                                           .verify_rate = 0,
                                           .sweep_interval = std::chrono::hours(1),
                                           .reclaim_delay = std::chrono::hours(1)};

raft::Entry EntryOf(raft::Index index, const wire::Command& command);
wire::Command IdempotentIncrement();
// A hash of the position, and of all records and replicated rows.
std::size_t HashOf(const StateView& view);

// The parts of a state machine, without its threads. It starts at the engine's flushed state.
struct Machine {
  explicit Machine(std::shared_ptr<const Engine> opened);

  raft::Index next() const { return layers->applied().index + 1; }
  void Run(const std::vector<wire::Command>& commands);
  void Flush() const;
  std::size_t Hash() const { return HashOf(DatabaseView(engine, layers)); }

  const std::shared_ptr<const Engine> engine;
  const std::shared_ptr<MemtableLayers> layers;
  const RecordCache cache{0};
  const StateReader reader{*engine, layers, cache};
  ChangeLog changes{layers->applied().index, 1 << 20};
  StateApplier applier;
};

std::vector<std::string> TableNames(const Engine& engine, rocksdb::ColumnFamilyHandle& family);
// Puts and deletes all over the range of keys, which tests keep in memory.
std::vector<wire::Command> RecentWrites();

class SampleDatabase : public testing::Test {
 protected:
  SampleDatabase();

  // Replaces the database at `path_` by a copy of the sample, and returns that path.
  const std::string& FreshCopy() const;
  // Opens a fresh copy, and applies RecentWrites().
  std::unique_ptr<StateMachine> Open(const DatabaseOptions& options = kUncached) const;
  // Opens a database from its files, and hashes it.
  static std::size_t HashOnDisk(const std::string& path);

  const TemporaryDirectory root_{"disk_faults"};
  const std::string path_ = root_ / "db";
};

}  // namespace quorate::storage::disk_faults
