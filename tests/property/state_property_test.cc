// Random commands run against two RocksDB-backed state machines with different sizes, while other
// threads flush, sweep and read. Every answer and every state that is seen must equal the model's,
// also after a restart, a crash, a snapshot install, a repair and a restore.
//
// The seed fixes the commands, not the interleaving of threads. For a longer search:
//   QUORATE_PROPERTY_SEEDS=100..199 build/release/tests/state_property_test
#include <gtest/gtest-spi.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <thread>
#include <tuple>

#include "storage/state/access/access_control.h"
#include "storage/state/db/database.h"
#include "storage/state/global/notice_board.h"
#include "storage/state/global/written_keys.h"
#include "storage/state/state_digest.h"
#include "tests/property/checked_machine.h"
#include "tests/property/command_generator.h"
#include "tests/property/count_checks.h"
#include "tests/property/early_sweep.h"
#include "tests/property/event_checks.h"
#include "tests/property/history_checks.h"
#include "tests/property/pauses.h"
#include "tests/support/row_backups.h"
#include "tests/support/storage_test_util.h"

namespace quorate::property {
namespace {

using storage::Applied;
using storage::StateMachine;

// Small tables of values are always merged, so nearly every flush is followed by a sweep.
constexpr std::chrono::milliseconds kSweepInterval{10};

auto Fields(const Applied& one) {
  return std::tuple(one.index, one.term, static_cast<int>(one.outcome), one.found, one.repeated,
                    one.have, one.executed.index, one.executed.term, one.result.size(),
                    std::hash<std::string>()(one.result));
}

auto Fields(const storage::Work& work) {
  return std::tuple(work.rows_read, work.bytes_read, work.rows_written, work.bytes_written);
}

// These commands end with an unpriced search for the next deadline, unless the node knows it.
bool IsNamedExpiry(const raft::Entry& entry) {
  wire::Command command;
  return storage::ParseEntry(entry, command) != nullptr &&
         (command.expire().keys_size() > 0 || command.expire_leases().id_size() > 0);
}

void CheckWork(storage::Work work, const Timeline::Step& step) {
  const storage::Work& expected = step.answer.work;
  if (work.rows_read != expected.rows_read && IsNamedExpiry(step.entry)) {
    constexpr std::uint64_t kSearchedRows = 2;
    EXPECT_LE(work.rows_read, expected.rows_read + kSearchedRows) << step.entry.index;
    EXPECT_LE(expected.rows_read, work.rows_read + kSearchedRows) << step.entry.index;
    work.rows_read = expected.rows_read;
    work.bytes_read = expected.bytes_read;
  }
  EXPECT_EQ(Fields(work), Fields(expected))
      << "work differs from that in memory at index " << step.entry.index;
}

bool SameRecord(const storage::Record& record, const ModelRecord& expected) {
  return record == storage::Record{expected.head, *expected.value};
}

// A view may expire during flushes, and is then not checked.
void CheckView(const storage::StateView& view, const Timeline& timeline, std::size_t page_items) {
  const raft::Index at = view.at().index;
  const Keys& keys = timeline.steps[at].keys;
  auto expected = keys.begin();
  for (std::optional<std::string> next = ""; next;) {
    auto page = view.Scan(*next, "", page_items, 1 << 20, /*count_only=*/false);
    if (!page && page.error().code == storage::ErrorCode::kExpired) return;
    ASSERT_TRUE(page) << page.error().message;
    for (const auto& item : page->items) {
      ASSERT_TRUE(expected != keys.end() && item.key == expected->first &&
                  SameRecord(item.record, expected->second))
          << "scan differs from the model at index " << at << ", key " << item.key.substr(0, 20);
      ++expected;
    }
    next = std::move(page->next);
  }
  ASSERT_TRUE(expected == keys.end()) << "scan differs from the model at index " << at;
}

void CheckScan(const StateMachine& state, const Timeline& timeline, std::size_t page_items) {
  CheckView(*state.View(), timeline, page_items);
}

void CheckGet(const StateMachine& state, const Timeline& timeline, const std::string& key) {
  const auto got = state.Get(key, StateMachine::Cost::kMayReadDisk);
  ASSERT_TRUE(got && *got);
  const storage::ReadOutcome& read = **got;
  const Keys& keys = timeline.steps[read.at.index].keys;
  ASSERT_TRUE(keys.contains(key) ? read.record && SameRecord(*read.record, keys.at(key))
                                 : !read.record)
      << "get differs from the model at index " << read.at.index << ", key " << key;
}

template <typename Map>
std::map<std::string, std::string> Encoded(const Map& messages) {
  std::map<std::string, std::string> encoded;
  for (const auto& [name, message] : messages) encoded[name] = message.SerializeAsString();
  return encoded;
}

void CheckSessionsAndUsers(StateMachine& state, const StateModel& model) {
  const std::uint64_t soon = model.clock_us() + 1'000'000;
  std::vector<std::uint64_t> due;
  std::uint64_t open = 0;
  for (const auto& [id, session] : model.sessions()) {
    open += session.ended ? 0 : 1;
    if (session.ended || session.deadline_us <= soon) due.push_back(id);
  }
  EXPECT_EQ(state.sessions().clock_us, model.clock_us());
  EXPECT_EQ(state.sessions().open, open);
  EXPECT_EQ(state.sessions().idempotency.bytes, model.idempotency().bytes());
  EXPECT_EQ(state.sessions().ending, model.sessions().size() - open);
  EXPECT_EQ(state.DueAt(soon, model.sessions().size() + 1).sessions, due);
  const storage::AccessPolicy access = state.access() ? *state.access() : storage::AccessPolicy();
  EXPECT_EQ(access.index, model.access().index);
  EXPECT_EQ(access.enforced, model.access().enforced);
  EXPECT_TRUE(Encoded(access.users) == Encoded(model.access().users));
  EXPECT_TRUE(Encoded(access.roles) == Encoded(model.access().roles));
}

void CheckNoticeBoard(const storage::NoticeBoard& board, const GlobalModel& model) {
  EXPECT_EQ(board.open_notices(), model.notices.size());
  for (int number = 0; number < 24; ++number) {
    const std::string key = "k" + std::to_string(number);
    const auto announces = [&](const auto& notice) { return model.Announces(notice.first, key); };
    auto expected = storage::Locality::kLocal;
    if (std::ranges::any_of(model.notices, announces)) expected = storage::Locality::kOpenNotice;
    if (!model.IsGlobal(key)) expected = storage::Locality::kNoPrefix;
    const KeySet::Span span = storage::SpanOfKey(key);
    const raft::Duration wait(model.wait_us);
    EXPECT_EQ(board.Judge({&span, 1}, wait), expected) << key;
    EXPECT_NE(board.Judge({&span, 1}, wait + raft::Duration(1)), storage::Locality::kLocal);
  }
}

// Judges an entry by its effects, whatever keys it declares. Returns a global key that it has
// changed without a notice, although that key was absent or could not expire.
std::optional<std::string> UnannouncedChange(const raft::Entry& entry, const GlobalModel& global,
                                             const Keys& before, const Keys& after) {
  wire::Command command;
  if (!command.ParseFromString(std::string(entry.data.view()))) command.Clear();
  for (const Keys* keys : {&before, &after}) {
    for (const auto& [key, record] : *keys) {
      const auto old = before.find(key);
      const auto now = after.find(key);
      const bool same = old != before.end() && now != after.end() &&
                        old->second.head == now->second.head &&
                        old->second.value == now->second.value;
      if (same || !global.IsGlobal(key) || global.Announces(command.notice(), key)) continue;
      if (old == before.end() || now != after.end() || !old->second.head.MayExpire()) return key;
    }
  }
  return std::nullopt;
}

// One replica's database.
class Instance {
 public:
  Instance(std::string path, const storage::DatabaseOptions& options)
      : path_(std::move(path)), options_(options) {}

  StateMachine& state() { return *state_; }

  // Whatever was not flushed is lost, as in a crash.
  void Reopen() {
    state_.reset();
    auto opened = storage::OpenDatabase(path_, options_);
    ASSERT_TRUE(opened) << opened.error().message;
    state_ = std::move(*opened);
  }

  // Replaces the database by a checkpoint of `source`.
  void Install(StateMachine& source, const raft::Configuration* restore_with = nullptr) {
    const auto mark = source.Checkpoint(path_ + ".new");
    ASSERT_TRUE(mark) << mark.error().message;
    state_.reset();
    std::filesystem::remove_all(path_);
    std::filesystem::rename(path_ + ".new", path_);
    if (restore_with != nullptr) {
      const auto adopted = storage::AdoptDatabase(path_, options_, {mark->position, *restore_with});
      ASSERT_TRUE(adopted) << adopted.error().message;
    }
    Reopen();
  }

  // Replays the whole log into an empty database with a short change log, which then serves.
  void Repair(const Timeline& timeline) {
    state_.reset();
    std::filesystem::remove_all(path_);
    storage::DatabaseOptions options = options_;
    options.watch_bytes = 256 << 10;
    auto rebuilt = storage::OpenDatabase(path_, options);
    ASSERT_TRUE(rebuilt) << rebuilt.error().message;
    state_ = std::move(*rebuilt);
    for (raft::Index index = 1; index <= timeline.last(); ++index) {
      ASSERT_TRUE(state_->Apply({&timeline.steps[index].entry, 1}));
    }
    std::mt19937_64 random(timeline.last());
    CheckRecentScans(*state_->View(), timeline, random);
    ASSERT_TRUE(state_->Flush());
    Reopen();
  }

  // Returns the number of scans for which the change log knew the deleted keys.
  int CheckRecentScans(const storage::StateView& view, const Timeline& timeline,
                       std::mt19937_64& random) {
    int known = 0;
    for (int i = 0; i < 10; ++i) {
      known += CheckRecentScan(view, state_->changes(), timeline, deletions_, random) ? 1 : 0;
    }
    return known;
  }

  void CatchUp(const Timeline& timeline, std::uint64_t seed) {
    const std::jthread flusher([this](const std::stop_token& stop) { FlushUntil(stop); });
    const std::jthread reader(
        [&](const std::stop_token& stop) { ReadUntil(stop, timeline, seed); });
    std::mt19937_64 random(seed);
    const PauseBeforeLocks pauses([&random] {
      if (random() % 8 == 0) std::this_thread::sleep_for(std::chrono::microseconds(300));
    });
    while (state_->applied().index < timeline.last() && !testing::Test::HasFailure()) {
      std::vector<raft::Entry> batch;
      const raft::Index first = state_->applied().index + 1;
      const raft::Index last = std::min(timeline.last(), first + random() % 12);
      for (raft::Index index = first; index <= last; ++index) {
        batch.push_back(timeline.steps[index].entry);
      }
      const auto answers = random() % 3 == 0 ? state_->ApplyAtOnce(batch) : state_->Apply(batch);
      ASSERT_TRUE(answers) << answers.error().message;
      for (const Applied& answer : *answers) {
        ASSERT_EQ(Fields(answer), Fields(timeline.steps[answer.index].answer))
            << "answer differs from the model at index " << answer.index;
        CheckWork(answer.work, timeline.steps[answer.index]);
      }
    }
  }

  // The hash of the whole state by the Verify command at `index`, which must be the latest one.
  std::uint64_t HashAt(raft::Index index) {
    while (true) {
      const auto digest = state_->digests()->all.back();
      EXPECT_EQ(digest->index, index);
      EXPECT_EQ(digest->error, "");
      if (digest->progress != storage::StateDigest::Progress::kRunning) return digest->hash;
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
  }

 private:
  void FlushUntil(const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      std::this_thread::sleep_for(std::chrono::milliseconds(60));
      ASSERT_TRUE(state_->Flush());
    }
  }
  void ReadUntil(const std::stop_token& stop, const Timeline& timeline, std::uint64_t seed) const {
    std::mt19937_64 random(seed);
    storage::RangeCounter counter(kTinyCounter);
    storage::DeletionIndex deletions;
    for (std::size_t round = 0; !stop.stop_requested() && !testing::Test::HasFailure(); ++round) {
      if (round % 8 == 0) CheckScan(*state_, timeline, 1 + round % 5);
      if (round % 16 == 4) CheckPast(*state_, timeline, random);
      if (round % 8 == 2) {
        CheckRecentScan(*state_->View(), state_->changes(), timeline, deletions, random);
      }
      if (round % 2 == 1) CheckCount(*state_, timeline, counter, random);
      CheckGet(*state_, timeline, "k" + std::to_string(round % 24));
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
  }

  const std::string path_;
  const storage::DatabaseOptions options_;
  std::unique_ptr<StateMachine> state_;
  storage::DeletionIndex deletions_;  // outlives each database, as in a node
};

class Scenario {
 public:
  explicit Scenario(std::uint64_t seed)
      : random_(seed),
        generator_(seed, model_),
        small_(root_ / "small", {.memtable_bytes = 64 << 10,
                                 .cache_bytes = 0,
                                 .verify_rate = 0,
                                 .min_separate_bytes = 1,
                                 .sweep_interval = kSweepInterval}),
        large_(root_ / "large", {.memtable_bytes = std::uint64_t{128 << 10} << seed % 8,
                                 .cache_bytes = std::uint64_t{64 << 10} << seed % 7,
                                 .verify_rate = 0,
                                 .min_separate_bytes = std::size_t{4} << 3 * (seed % 4),
                                 .sweep_interval = kSweepInterval}) {
    small_.Reopen();
    large_.Reopen();
  }

  void Run() {
    constexpr int kRounds = 12;
    for (int round = 0; round < kRounds && !testing::Test::HasFailure(); ++round) {
      if (round == kRounds - 2) generator_.AllowExtremeStamps();
      Generate(150);
      ASSERT_NO_FATAL_FAILURE(ApplyAndCompare());
      ASSERT_NO_FATAL_FAILURE(Disturb(round));
      CheckRecentScans();
      ASSERT_NO_FATAL_FAILURE(ApplyAndCompare());
    }
  }
  int scans_with_log() const { return scans_with_log_; }

  // Runs the steps that `opening` names, switches history on, and continues with random commands.
  // Returns the floor with which the history began.
  raft::Index RunOpening(std::initializer_list<std::string_view> opening) {
    for (const std::string_view step : opening) RunStep(step);
    RunStep("on");
    const raft::Index floor = model_.history().status().floor;
    for (int round = 0; round < 2 && !testing::Test::HasFailure(); ++round) {
      Generate(15);
      ApplyAndCompare();
    }
    return floor;
  }

 private:
  void RunStep(std::string_view step) {
    if (step == "install" || step == "restore") {
      ApplyAndCompare();
      return step == "install" ? small_.Install(large_.state()) : RestoreBoth(small_, large_);
    }
    const raft::Index index = timeline_.last() + 1;
    if (step == "v13" || step == "v14") {
      return Append({1, index, raft::EntryKind::kConfiguration,
                     Bytes::Copy(ConfigurationWith(step == "v13" ? 13 : 14).Encode())});
    }
    wire::Command command;
    if (step == "put") command.mutable_put()->set_key("k1");
    if (step == "delete") command.mutable_delete_()->set_key("k1");
    if (step == "on") command.mutable_change_history()->set_enable("");
    if (step == "off") command.mutable_change_history()->set_disable(true);
    if (step == "compact") command.mutable_compact_history()->set_index(1);
    Append({1, index, raft::EntryKind::kCommand, Bytes::Copy(command.SerializeAsString())});
  }

  void Generate(int count) {
    for (; count > 0; --count) Append(generator_.Next(timeline_.last() + 1));
  }

  // The model checks keys, sessions, users, history and leases; the hashes compare all stored rows
  // too.
  void ApplyAndCompare() {
    wire::Command verify;
    verify.mutable_verify();
    verify.set_user("*");
    Append({timeline_.steps.back().entry.term, timeline_.last() + 1, raft::EntryKind::kCommand,
            Bytes::Copy(verify.SerializeAsString())});
    const auto earlier = large_.state().View();  // the record cache gets ahead of it
    {
      const std::jthread other([this, seed = random_()] { large_.CatchUp(timeline_, seed); });
      small_.CatchUp(timeline_, random_());
    }
    if (testing::Test::HasFailure()) return;
    CheckView(*earlier, timeline_, 1000);
    large_.CheckRecentScans(*earlier, timeline_, random_);
    CheckRecentScans();
    for (Instance* instance : {&small_, &large_}) {
      CheckScan(instance->state(), timeline_, 1000);
      CheckSessionsAndUsers(instance->state(), model_);
      CheckHistoryAndLeases(instance->state(), model_);
      EXPECT_EQ(instance->state().backups(), model_.backups());
      CheckNoticeBoard(*instance->state().notices(), model_.global());
      CheckEvents(instance->state(), timeline_, 150);
      CheckPast(instance->state(), timeline_, random_);
    }
    ASSERT_EQ(small_.HashAt(timeline_.last()), large_.HashAt(timeline_.last()));
  }

  void CheckRecentScans() {
    for (Instance* instance : {&small_, &large_}) {
      scans_with_log_ += instance->CheckRecentScans(*instance->state().View(), timeline_, random_);
    }
  }

  void Append(const raft::Entry& entry) {
    Findings findings;
    const Applied priced = in_memory_.Apply(entry, findings);
    const bool exceeds = priced.outcome == storage::Outcome::kDeferred;
    EXPECT_EQ(findings, Findings());
    const GlobalModel global = model_.global();
    Applied answer = model_.Apply(entry, exceeds, in_memory_.carried());
    answer.work = priced.work;
    EXPECT_EQ(UnannouncedChange(entry, global, timeline_.steps.back().keys, model_.keys()),
              std::nullopt)
        << "at index " << entry.index;
    timeline_.steps.push_back({entry, answer, model_.keys(), model_.history().status(),
                               HashEvents(in_memory_.changes(), in_memory_.keys(), entry.index)});
  }

  void Disturb(int round) {
    if (testing::Test::HasFailure()) return;
    const bool small_one = random_() % 2 == 0;
    Instance& victim = small_one ? small_ : large_;
    Instance& other = small_one ? large_ : small_;
    if (round % 6 == 5) {
      const storage::Status rows = storage::row_backups::CheckRowBackup(
          other.state(), root_ / ("backup" + std::to_string(round)));
      ASSERT_TRUE(rows) << rows.error().message;
      return RestoreBoth(victim, other);
    }
    if (round == 4) return victim.Repair(timeline_);  // a restore would end the complete log
    if (round % 3 == 2) return victim.Install(other.state());
    if (round % 3 == 0) {
      ASSERT_TRUE(victim.state().Flush());
    }
    victim.Reopen();
  }

  void RestoreBoth(Instance& first, Instance& source) {
    const raft::Configuration configuration = ConfigurationWith(model_.feature_version());
    ASSERT_NO_FATAL_FAILURE(first.Install(source.state(), &configuration));
    ASSERT_NO_FATAL_FAILURE(source.Install(source.state(), &configuration));
    in_memory_.Restore(timeline_.last());
    model_.Restore(/*restart_clock=*/first.state().sessions().clock_us == 0);
    timeline_.steps.back().keys = model_.keys();
    timeline_.steps.back().history = model_.history().status();
  }

  std::mt19937_64 random_;
  StateModel model_;
  CheckedMachine in_memory_{kCostLimits};  // prices the commands, and never restarts
  CommandGenerator generator_;
  Timeline timeline_;
  storage::TemporaryDirectory root_{"property"};
  Instance small_;
  Instance large_;
  int scans_with_log_ = 0;
};

std::pair<std::uint64_t, std::uint64_t> Seeds() {
  const char* const text = std::getenv("QUORATE_PROPERTY_SEEDS");
  const std::string range = text != nullptr ? text : "1..4";
  const std::size_t dots = range.find("..");
  const std::uint64_t first = std::stoull(range);
  return {first, dots == std::string::npos ? first : std::stoull(range.substr(dots + 2))};
}

TEST(StateProperty, BothInstancesEqualTheModel) {
  const auto [first, last] = Seeds();
  int scans_with_log = 0;
  for (std::uint64_t seed = first; seed <= last && !HasFailure(); ++seed) {
    Scenario scenario(seed);
    scenario.Run();
    scans_with_log += scenario.scans_with_log();
    EXPECT_FALSE(HasFailure()) << "replay with QUORATE_PROPERTY_SEEDS=" << seed;
  }
  if (last > first) {  // a single seed may never switch history on
    EXPECT_GT(scans_with_log, 0);
  }
}

TEST(StateProperty, OnlyTheHistoryOfANewClusterBeginsAtIndexOne) {
  EXPECT_EQ(Scenario(1).RunOpening({"v14", "delete", "off", "install"}), 1U);
  EXPECT_EQ(Scenario(2).RunOpening({"v14", "on", "put", "compact", "install"}), 1U);
  EXPECT_EQ(Scenario(3).RunOpening({"v14", "install", "put", "delete", "install"}), 6U);
  EXPECT_EQ(Scenario(4).RunOpening({"v14", "on", "off"}), 4U);
  EXPECT_EQ(Scenario(5).RunOpening({"v14", "restore"}), 3U);
  EXPECT_EQ(Scenario(6).RunOpening({"v13", "v14"}), 3U);
}

TEST(StateProperty, AnUnannouncedChangeIsDetected) {
  StateModel model;
  const raft::Entry put = storage::PutEntry(1, "k", "v");
  model.Apply(put);
  GlobalModel global;
  global.prefixes.insert("k");
  EXPECT_EQ(UnannouncedChange(put, global, {}, model.keys()), "k");
  EXPECT_EQ(UnannouncedChange(put, global, model.keys(), {}), "k");
}

TEST(StateProperty, AWrongValueIsDetected) {
  testing::TestPartResultArray failures;
  {
    const testing::ScopedFakeTestPartResultReporter reporter(
        testing::ScopedFakeTestPartResultReporter::INTERCEPT_ALL_THREADS, &failures);
    const storage::TemporaryDirectory root("property_control");
    Instance instance(root / "db", {});
    instance.Reopen();
    StateModel model;
    Timeline timeline;
    const Applied answer = model.Apply(storage::PutEntry(1, "k", "right"));
    timeline.steps.push_back({storage::PutEntry(1, "k", "wrong"), answer, model.keys()});
    static_cast<void>(instance.state().Apply({&timeline.steps.back().entry, 1}));
    CheckScan(instance.state(), timeline, 10);
    CheckGet(instance.state(), timeline, "k");
  }
  EXPECT_EQ(failures.size(), 2);
}

TEST(StateProperty, AnEarlySweepIsDetected) {
  wire::Command enable;
  enable.mutable_change_history()->set_enable("k1");
  const std::vector<raft::Entry> entries = {
      storage::ConfigurationEntry(1, ConfigurationWith(raft::kFeatureVersion)),
      {1, 2, raft::EntryKind::kCommand, Bytes::Copy(enable.SerializeAsString())},
      storage::PutEntry(3, "k1", "past"),
      storage::PutEntry(4, "k1", "now")};
  const storage::TemporaryDirectory root("property_control");
  Instance instance(root / "db", {.min_separate_bytes = 1, .sweep_interval = kSweepInterval});
  instance.Reopen();
  StateModel model;
  Timeline timeline;
  SetEarlySweep(true);
  for (const raft::Entry& entry : entries) {
    const Applied answer = model.Apply(entry);
    timeline.steps.push_back({entry, answer, model.keys(), model.history().status()});
    EXPECT_TRUE(instance.state().Apply({&entry, 1}) && instance.state().Flush());
  }
  testing::TestPartResultArray failures;
  std::mt19937_64 random(1);
  for (int i = 0; i < 10'000 && failures.size() == 0; ++i) {
    const testing::ScopedFakeTestPartResultReporter reporter(&failures);
    std::this_thread::sleep_for(kSweepInterval);
    CheckPast(instance.state(), timeline, random);
  }
  SetEarlySweep(false);
  ASSERT_GT(failures.size(), 0);
  const std::string message = failures.GetTestPartResult(0).message();
  EXPECT_NE(message.find("written at index 3 is missing"), std::string::npos) << message;
}

TEST(StateProperty, ADeletionThatTheChangeLogLacksIsDetected) {
  wire::Command enable;
  enable.mutable_change_history()->set_enable("k1");
  wire::Command remove;
  remove.mutable_delete_()->set_key("k1");
  const std::vector<raft::Entry> entries = {
      storage::ConfigurationEntry(1, ConfigurationWith(raft::kFeatureVersion)),
      {1, 2, raft::EntryKind::kCommand, Bytes::Copy(enable.SerializeAsString())},
      storage::PutEntry(3, "k1", "past"),
      {1, 4, raft::EntryKind::kCommand, Bytes::Copy(remove.SerializeAsString())}};
  StateModel model;
  Timeline timeline;
  for (const raft::Entry& entry : entries) {
    const Applied answer = model.Apply(entry);
    timeline.steps.push_back({entry, answer, model.keys(), model.history().status()});
  }
  const storage::TemporaryDirectory root("property_control");
  Instance instance(root / "db", {});
  instance.Reopen();
  ASSERT_TRUE(instance.state().Apply(entries));
  const storage::ChangeLog forged(0, 1 << 20);
  storage::DeletionIndex deletions;
  testing::TestPartResultArray failures;
  {
    const testing::ScopedFakeTestPartResultReporter reporter(&failures);
    std::mt19937_64 random(1);
    for (int i = 0; i < 50; ++i) {
      CheckRecentScan(*instance.state().View(), forged, timeline, deletions, random);
    }
  }
  ASSERT_GT(failures.size(), 0);
  const std::string message = failures.GetTestPartResult(0).message();
  EXPECT_NE(message.find("scan with the change log as of 3"), std::string::npos) << message;
}

TEST(StateProperty, AWrongPastValueIsDetected) {
  wire::Command enable;
  enable.mutable_change_history()->set_enable("k1");
  const std::string configuration = ConfigurationWith(raft::kFeatureVersion).Encode();
  std::vector<raft::Entry> entries = {
      {3, 1, raft::EntryKind::kConfiguration, Bytes::Copy(configuration)},
      storage::PutEntry(2, "k1", "right"),
      {3, 3, raft::EntryKind::kCommand, Bytes::Copy(enable.SerializeAsString())},
      storage::PutEntry(4, "k1", "later")};
  StateModel model;
  Timeline timeline;
  for (const raft::Entry& entry : entries) {
    const Applied answer = model.Apply(entry);
    timeline.steps.push_back({entry, answer, model.keys(), model.history().status()});
  }
  const storage::TemporaryDirectory root("property_control");
  Instance instance(root / "db", {});
  instance.Reopen();
  entries[1] = storage::PutEntry(2, "k1", "wrong");
  ASSERT_TRUE(instance.state().Apply(entries));
  CheckScan(instance.state(), timeline, 10);  // the present is right
  testing::TestPartResultArray failures;
  {
    const testing::ScopedFakeTestPartResultReporter reporter(&failures);
    std::mt19937_64 random(1);
    for (int i = 0; i < 10; ++i) CheckPast(instance.state(), timeline, random);
  }
  std::string messages;
  for (int i = 0; i < failures.size(); ++i) messages += failures.GetTestPartResult(i).message();
  for (const char* check : {"gets as of 3", "scan as of 3", "events after"}) {
    EXPECT_NE(messages.find(check), std::string::npos) << check;
  }
}

}  // namespace
}  // namespace quorate::property
