#include "tests/disk_faults/sample_database.h"

#include <filesystem>
#include <random>
#include <utility>

#include "storage/state/db/space/garbage_estimator.h"
#include "storage/state/db/sst_ingester.h"

namespace quorate::storage::disk_faults {
namespace {

constexpr std::uint64_t kTtlUs = 10'000'000;
constexpr std::size_t kSeparateBytes = 2'100;

// The value is incompressible, so that tables have several blocks.
wire::Command PutOf(const std::string& key, std::size_t bytes) {
  std::minstd_rand random(std::hash<std::string>()(key) + bytes);
  wire::Command command;
  command.mutable_put()->set_key(key);
  std::string& value = *command.mutable_put()->mutable_value();
  while (value.size() < bytes) value += static_cast<char>(random());
  return command;
}

wire::Command FirstPutOf(std::uint64_t number) {
  wire::Command command =
      PutOf("k" + std::to_string(number), number % 15 == 0 ? kSeparateBytes : 400);
  if (number % 8 == 1) command.mutable_put()->set_lease(kLease);
  if (number % 8 == 3) command.mutable_put()->set_ttl_us(kTtlUs);
  if (number % 8 == 5) {
    command.mutable_put()->set_attach(true);
    command.mutable_session()->set_id(kSession);
    command.mutable_session()->set_seq(number);
  }
  return command;
}

void Bootstrap(Machine& machine) {
  auto configuration = raft::Configuration::Bootstrap({{1, {}, "a:1"}});
  configuration.feature_version = raft::kFeatureVersion;
  ASSERT_TRUE(machine.applier.Apply(std::vector{ConfigurationEntry(1, configuration)},
                                    StateMachine::Cost::kMayReadDisk));
  wire::Command history;
  history.mutable_change_history()->set_enable("k");
  history.set_stamp_us(1);
  wire::Command session;
  session.mutable_open_session()->set_ttl_us(kTtlUs);
  machine.Run({history, session, range_commands::GrantCommand(kLease, kTtlUs),
               range_commands::GrantCommand(kLease + 1, kTtlUs), IdempotentIncrement()});
}

void BuildSample(const std::string& path) {
  Machine machine(OpenEngine(path, {}).value());
  const Engine& engine = *machine.engine;
  Bootstrap(machine);
  for (std::uint64_t number = 100; number < 160; ++number) machine.Run({FirstPutOf(number)});
  while (machine.next() <= kPast) machine.Run({PutOf("garbage", kSeparateBytes)});
  machine.Flush();
  for (int number = 100; number < 160; number += 2)
    machine.Run({PutOf("k" + std::to_string(number), 401)});
  machine.Flush();
  for (rocksdb::ColumnFamilyHandle* family : {engine.data.get(), engine.meta.get()}) {
    engine.CompactTables(*family, TableNames(engine, *family), kLastLevel, 6'000);
    ASSERT_GE(TableNames(engine, *family).size(), 2U);
  }
  machine.Run({PutOf("garbage", 1), PutOf("k104", kSeparateBytes), PutOf("k120", 2),
               range_commands::Do({range_commands::DeleteOp(range_commands::Key("k146"))})});
  machine.Flush();
}

}  // namespace

raft::Entry EntryOf(raft::Index index, const wire::Command& command) {
  return {1, index, raft::EntryKind::kCommand, Bytes::Copy(command.SerializeAsString())};
}

wire::Command IdempotentIncrement() {
  wire::Command command;
  command.mutable_increment()->set_key("counter");
  command.mutable_increment()->set_by(1);
  command.mutable_idempotency()->set_key("once");
  command.mutable_idempotency()->set_max_bytes(1 << 20);
  command.mutable_idempotency()->set_lifetime_us(kTtlUs);
  return command;
}

std::size_t HashOf(const StateView& view) {
  std::string all = std::to_string(view.at().index);
  for (const Family family : {Family::kRecords, Family::kRows}) {
    const std::unique_ptr<Cursor> row = view.NewCursor(family, "", "").value();
    for (; row->Valid(); row->Next()) {
      if (row->key() != kAppliedKey) all.append(row->key()).append(row->stored());
    }
    EXPECT_TRUE(row->status()) << row->status().error().message;
  }
  // Unlike a scan, a get depends on the recorded key range of each table.
  return std::hash<std::string>()(all + view.Get("k120").value().value_or(Record()).value);
}

Machine::Machine(std::shared_ptr<const Engine> opened)
    : engine(std::move(opened)),
      layers(std::make_shared<MemtableLayers>(engine->Position().value(), 1 << 30)),
      applier(reader, *layers, changes, engine->Configuration().value(), {}, [](std::uint64_t) {}) {
  EXPECT_TRUE(applier.Load());
}

void Machine::Run(const std::vector<wire::Command>& commands) {
  for (const wire::Command& command : commands) {
    const auto applied =
        applier.Apply(std::vector{EntryOf(next(), command)}, StateMachine::Cost::kMayReadDisk);
    EXPECT_EQ(applied.value().at(0).outcome, Outcome::kDone);
  }
}

void Machine::Flush() const {
  ASSERT_TRUE(layers->Freeze());
  ASSERT_TRUE(SstIngester(*engine).IngestLayer(*layers->frozen(), [] {}));
  layers->DropFrozen();
}

std::vector<std::string> TableNames(const Engine& engine, rocksdb::ColumnFamilyHandle& family) {
  std::vector<std::string> names;
  for (const TableInfo& table : ListTables(engine, family)) names.push_back(table.name);
  return names;
}

std::vector<wire::Command> RecentWrites() {
  static const std::vector<wire::Command> writes = [] {
    std::vector<wire::Command> all = {PutOf("k120", kSeparateBytes + 1)};
    for (int number = 102; number < 160; number += 8) {
      all.push_back(PutOf("k" + std::to_string(number), 700));
      all.back().mutable_put()->set_lease(kLease);
    }
    for (const char* key : {"k108", "k140"}) all.emplace_back().mutable_delete_()->set_key(key);
    return all;
  }();
  return writes;
}

SampleDatabase::SampleDatabase() {
  BuildSample(root_ / "sample");
}

const std::string& SampleDatabase::FreshCopy() const {
  std::filesystem::remove_all(path_);
  // RocksDB never changes the files of an earlier run.
  std::filesystem::copy(
      root_ / "sample", path_,
      std::filesystem::copy_options::recursive | std::filesystem::copy_options::create_hard_links);
  return path_;
}

std::unique_ptr<StateMachine> SampleDatabase::Open(const DatabaseOptions& options) const {
  std::unique_ptr<StateMachine> db = OpenDatabase(FreshCopy(), options).value();
  for (const wire::Command& command : RecentWrites()) {
    EXPECT_TRUE(db->Apply(std::vector{EntryOf(db->applied().index + 1, command)}));
  }
  return db;
}

std::size_t SampleDatabase::HashOnDisk(const std::string& path) {
  auto engine = OpenEngineToRead(path, {});
  EXPECT_TRUE(engine) << engine.error().message;
  return engine ? Machine(std::move(*engine)).Hash() : 0;
}

}  // namespace quorate::storage::disk_faults
